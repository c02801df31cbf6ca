package transporttest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/transport"
)

func bytesUnchanged(e *env) {
	m := e.join(1)
	for i, payload := range [][]byte{nil, {}, {0}, []byte("\x00\xff"), []byte("bad \xc3\x28 utf-8"), []byte("\uFFFE"), []byte("x")} {
		sent := newMessage("a", fmt.Sprintf("a%d", i))
		sent.Payload = payload
		for h := range 30 {
			sent.Metadata[fmt.Sprintf("header-%02d", h)] = []string{"plain", "", "zażółć gęślą", "two\nlines"}[h%4]
		}
		if err := e.send(sent.Copy()); err != nil {
			e.failf("payload %q: %w", payload, err)
		}
		got, err := m.receive(sent.UUID)
		if err != nil {
			e.failf("payload %q: %w", payload, err)
		}
		if !bytes.Equal(got.Payload, payload) {
			e.failf("payload %q arrived as %q", payload, got.Payload)
		}
		for k, v := range sent.Metadata {
			if w, ok := got.Metadata[k]; !ok || w != v {
				e.failf("header %q: %q arrived as %q (present: %t)", k, v, w, ok)
			}
		}
		got.Ack()
	}
}

func limitsRefused(e *env) {
	limits := e.transport.Capabilities().Limits
	limit := limits.MessageBytes
	if limit == 0 {
		e.failf("the transport declares no limit for message bytes")
	}
	m := e.join(1)
	fill := func(id string, over int) *message.Message {
		msg := newMessage("a", id)
		msg.Payload = []byte("x")
		room := limit - limits.Bytes(msg) // a broker may encode an empty payload, so it is measured with one byte
		msg.Payload = bytes.Repeat([]byte("x"), 1+room+over)
		return msg
	}
	err := e.send(fill("a1", 1))
	if le, ok := errors.AsType[*transport.LimitError](err); !ok || !errors.Is(err, transport.ErrTooLarge) || le.Max != limit {
		e.failf("a message one byte too large gave %v, want a LimitError that names %d", err, limit)
	}
	if err := e.send(fill("a2", 0)); err != nil {
		e.failf("the largest message: %w", err)
	}
	m.ack("a2")
	otherLimits(e, m)
}

// otherLimits checks the limits of key length and number of headers, if the transport declares
// them. The largest value must be accepted, and one more refused.
func otherLimits(e *env, m *member) {
	limits := e.transport.Capabilities().Limits
	for what, tc := range map[string]struct {
		most int
		make func(id string, n int) *message.Message
	}{
		"partition key bytes": {limits.KeyBytes, func(id string, n int) *message.Message { return newMessage(strings.Repeat("k", n), id) }},
		"headers": {limits.Headers, func(id string, n int) *message.Message {
			msg := newMessage("a", id)
			for len(msg.Metadata) < n {
				msg.Metadata[fmt.Sprintf("header-%d", len(msg.Metadata))] = "x"
			}
			return msg
		}},
	} {
		if tc.most == 0 {
			continue
		}
		err := e.send(tc.make(what+" 1", tc.most+1))
		if le, ok := errors.AsType[*transport.LimitError](err); !ok || le.Max != tc.most {
			e.failf("%d %s gave %v, want a LimitError that names %d", tc.most+1, what, err, tc.most)
		}
		if err := e.send(tc.make(what+" 2", tc.most)); err != nil {
			e.failf("%d %s: %w", tc.most, what, err)
		}
		m.ack(what + " 2")
	}
}

func deliverySaysWhere(e *env) {
	m, began := e.join(1), time.Now()
	e.publish(ids("a1")...)
	msg := m.next("a1")
	// A transport need not know the time, but a wrong one makes watchers skip events.
	const clocksDiffer = 5 * time.Minute
	if at := e.delivery(msg).Published; !at.IsZero() && (at.Before(began.Add(-clocksDiffer)) || at.After(time.Now().Add(clocksDiffer))) {
		e.failf("the message was published at %v, and its delivery says %v", began, at)
	}
	if d := e.delivery(msg); d.Topic != e.topic || d.Group != groupName || d.Key != "a" || d.Deliveries < 1 {
		e.failf("delivery is %q %q %q, number %d", d.Topic, d.Group, d.Key, d.Deliveries)
	}
	msg.Ack()
	e.within(msg.Context().Done(), "the end of an acknowledged message's context")
}

func publishNames(e *env) {
	m := e.join(4)
	msgs := ids("a1", "a2", "a3", "b1")
	msgs[1].Payload = []byte(strings.Repeat("x", e.transport.Capabilities().Limits.MessageBytes+1))
	// On some brokers a publisher waits while a member has an unfinished message.
	sent := make(chan struct{})
	var err error
	go func() {
		defer close(sent)
		err = e.send(msgs...)
	}()
	seen := make(map[string]bool)
	for range 2 {
		msg := m.next("")
		seen[msg.UUID] = true
		msg.Ack()
	}
	e.within(sent, "the return of publish")
	pe, ok := errors.AsType[*transport.PublishError](err)
	if !ok {
		e.failf("publish gave %v, want a PublishError", err)
	}
	failed := transport.Failed(pe, len(msgs))
	if len(failed) != 2 || !errors.Is(failed[1], transport.ErrTooLarge) || !errors.Is(failed[2], transport.ErrSkipped) {
		e.failf("failures are %v, want a2 too large and a3 skipped", failed)
	}
	if !seen["a1"] || !seen["b1"] {
		e.failf("got %v, want a1 and b1", seen)
	}
	e.publish(ids("a4")...)
	m.holdKey(m.next("a4")) // if a3 was sent, it comes first
}

// refusedAlone publishes messages of which any four are too large together. A client may put them into
// one batch. They may fail for the moment, but an outbox never tries again after a permanent error.
func refusedAlone(e *env) {
	limit := e.transport.Capabilities().Limits.MessageBytes
	if limit == 0 {
		e.failf("the transport declares no limit for message bytes")
	}
	e.must(e.join(1).Close()) // some brokers take messages only for a known group
	const messages, tooLarge = 16, 3
	msgs := make([]*message.Message, messages)
	for i := range msgs {
		msgs[i] = newMessage(fmt.Sprint("k", i), fmt.Sprint("m", i))
		msgs[i].Payload = bytes.Repeat([]byte("x"), min(limit/4+limit/200, 1<<20))
	}
	msgs[tooLarge].Payload = bytes.Repeat([]byte("x"), limit+1)
	failed := transport.Failed(e.send(msgs...), messages)
	for i, msg := range msgs {
		if transport.Permanent(failed[i]) != (i == tooLarge) {
			e.failf("message %s of %d bytes gave %v, want a permanent error only above %d bytes", msg.UUID, len(msg.Payload), failed[i], limit)
		}
	}
}

func publishEnded(e *env) {
	m := e.join(1)
	cancelled, cancel := context.WithCancel(e.ctx)
	cancel()
	expired, cancel := context.WithTimeout(e.ctx, -1)
	defer cancel()
	for ctx, want := range map[context.Context]error{cancelled: context.Canceled, expired: context.DeadlineExceeded} {
		msg := newMessage("a", "a1")
		msg.SetContext(ctx)
		if err := e.transport.Publisher().Publish(e.topic, msg); !errors.Is(err, want) {
			e.failf("publish gave %v, want %v", err, want)
		}
	}
	m.silent("though its context had ended")
}

func settled(e *env) {
	one, two := e.join(1), e.subscribe(e.ctx, e.transport, e.topic, groupName+"-2", 1)
	done := make(chan struct{})
	msg := newMessage("a", "a1")
	msg.SetContext(transport.OnSettled(e.ctx, func() { close(done) }))
	e.must(e.transport.Publisher().Publish(e.topic, msg))
	one.ack("a1")
	got := two.next("a1")
	select {
	case <-done:
		e.failf("settled while a group had not acknowledged")
	default:
	}
	got.Ack()
	e.within(done, "settlement")
}
