package claimcheck

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/payload"
	"github.com/seambus/seambus/transport"
)

// referenceBytes is more than the size of an ordinary reference. Uploading a smaller payload cannot help.
const referenceBytes = 400

// Check returns an error that matches [transport.ErrTooLarge] if msg cannot be published, either directly
// or as a reference.
func (c *Client) Check(limits transport.Limits, topic string, msg *message.Message) error {
	err := limits.Check(msg)
	switch {
	case err == nil || !exceeds(limits, msg):
		return err
	case c == nil:
		return fmt.Errorf("%w; to send larger events, add the payloads setting to the config file, or use WithPayloadStore", err)
	case len(msg.Payload) > payload.MaxBytes:
		return &transport.LimitError{ID: msg.UUID, Limit: "payload bytes (with a payload store)", Max: payload.MaxBytes, Got: len(msg.Payload)}
	}
	sample := newReference(c.owner, topic, &message.Message{Metadata: msg.Metadata}, time.Time{}) // without the cost of a digest
	sample.Size = len(msg.Payload)
	return limits.Check(sample.replace(msg))
}

// Widen returns caps with the size limit that applies to a service with a payload store.
func Widen(caps transport.Capabilities) transport.Capabilities {
	if caps.Limits.MessageBytes > 0 {
		caps.Limits.MessageBytes = max(caps.Limits.MessageBytes, payload.MaxBytes)
		caps.Limits.Size = func(msg *message.Message) int { return len(msg.Payload) }
	}
	return caps
}

func exceeds(limits transport.Limits, msg *message.Message) bool {
	return limits.MessageBytes > 0 && len(msg.Payload) > referenceBytes && limits.Bytes(msg) > limits.MessageBytes
}

func canUpload(msg *message.Message) bool {
	return msg != nil && len(msg.Payload) > referenceBytes && len(msg.Payload) <= payload.MaxBytes && !IsReference(msg)
}

// Publisher returns a publisher that uploads the payloads that are too large for t, and then calls pub.
// If c is nil, it returns pub.
func (c *Client) Publisher(pub message.Publisher, t broker.Transport) message.Publisher {
	if c == nil {
		return pub
	}
	return &publisher{Publisher: pub, client: c, transport: t}
}

type publisher struct {
	message.Publisher

	client    *Client
	transport broker.Transport
}

// Publish follows the contract of [transport.Transport.Publisher]. A failed upload fails only its message
// and the later ones with the same key.
func (p *publisher) Publish(topic string, msgs ...*message.Message) error {
	if slices.Contains(msgs, nil) {
		return p.Publisher.Publish(topic, msgs...) // it reports the mistake
	}
	limits := p.transport.For(topic).Capabilities().Limits
	c := call{publisher: p, topic: topic, msgs: msgs, large: make([]bool, len(msgs)), failed: make(map[int]error)}
	pending := make([]int, len(msgs))
	for i, msg := range msgs {
		pending[i], c.large[i] = i, canUpload(msg) && exceeds(limits, msg)
	}
	for first := true; len(pending) > 0; first = false {
		// After an error of the whole call, the caller decides what it means. A relay, for example, then
		// publishes each message separately.
		if err := c.send(pending); err != nil && first && len(c.failed) == len(msgs) && (len(msgs) > 1 || !c.refusedForSize(0)) {
			return err
		}
		pending = c.toRepeat()
	}
	return c.result()
}

// call is one call of Publish. Its maps and slices use the indexes of msgs.
type call struct {
	*publisher

	topic  string
	msgs   []*message.Message
	large  []bool // the message is sent as a reference
	failed map[int]error
}

// send publishes the pending messages and records their failures. It returns the transport's error if
// that applies to the whole call and all pending messages were in it.
func (c *call) send(pending []int) error {
	var out []*message.Message
	var indexes []int
	blocked := make(map[string]bool)
	for _, i := range pending {
		msg, key := c.msgs[i], transport.Key(c.msgs[i])
		var err error
		if key != "" && blocked[key] {
			err = transport.ErrSkipped
		} else if c.large[i] {
			msg, err = c.client.upload(c.topic, msg)
		}
		if err != nil {
			c.failed[i], blocked[key] = err, true
			continue
		}
		out, indexes = append(out, msg), append(indexes, i)
	}
	if len(out) == 0 {
		return nil
	}
	err := c.Publisher.Publish(c.topic, out...)
	_, itemized := errors.AsType[*transport.PublishError](err)
	whole := err != nil && !itemized
	for n, cause := range transport.Failed(err, len(out)) {
		if whole && (len(out) > 1 || !transport.Permanent(cause)) { // the message may not be the cause
			cause = fmt.Errorf("%w: %s", transport.ErrUnavailable, strings.TrimSpace(cause.Error()))
		}
		c.failed[indexes[n]] = cause
	}
	if whole && len(out) == len(pending) {
		return err
	}
	return nil
}

func (c *call) refusedForSize(i int) bool {
	return !c.large[i] && errors.Is(c.failed[i], transport.ErrTooLarge) && canUpload(c.msgs[i])
}

// toRepeat returns the messages that the broker has rejected for their size, and those that were skipped
// behind them. The broker's real limit may be lower than the one in the transport's settings.
func (c *call) toRepeat() (pending []int) {
	repeats := make(map[string]bool) // by key, after its first failure
	for _, i := range slices.Sorted(maps.Keys(c.failed)) {
		key := transport.Key(c.msgs[i])
		repeat, seen := repeats[key]
		if !seen || key == "" {
			repeat = c.refusedForSize(i)
			repeats[key], c.large[i] = repeat, c.large[i] || repeat
		}
		if repeat {
			pending = append(pending, i)
			delete(c.failed, i)
		}
	}
	return pending
}

func (c *call) result() error {
	if len(c.failed) == 0 {
		return nil
	}
	e := &transport.PublishError{Topic: c.topic}
	for _, i := range slices.Sorted(maps.Keys(c.failed)) {
		e.Failures = append(e.Failures, transport.Failure{Index: i, ID: c.msgs[i].UUID, Err: c.failed[i]})
	}
	return e
}
