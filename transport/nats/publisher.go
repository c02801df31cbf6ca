package nats

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/seambus/seambus/partition"
	"github.com/seambus/seambus/transport"
)

// maxSending limits the unacknowledged messages of one call of Publish.
const maxSending = 128

// Errors of the server for which the client has no name.
const (
	messageTooLarge jetstream.ErrorCode = 10054
	headerTooLarge  jetstream.ErrorCode = 10097
)

type publisher struct {
	t      *natsTransport
	closed atomic.Bool
}

func (p *publisher) Close() error {
	p.closed.Store(true)
	return nil
}

func (p *publisher) Publish(topic string, msgs ...*message.Message) error {
	if p.closed.Load() || p.t.conn.IsClosed() {
		return fmt.Errorf("nats: publish %q: %w", topic, transport.ErrClosed)
	}
	errs := make([]error, len(msgs))
	var outage atomic.Pointer[error] // saves the remaining keys from waiting for their own timeouts
	var taken atomic.Int64
	keys := byKey(msgs)
	send := func() {
		for k := taken.Add(1) - 1; k < int64(len(keys)); k = taken.Add(1) - 1 {
			for n, i := range keys[k] {
				if n > 0 && errs[keys[k][n-1]] != nil {
					errs[i] = transport.ErrSkipped
				} else if err := outage.Load(); err != nil {
					errs[i] = *err
				} else if errs[i] = p.t.publish(topic, msgs[i]); errors.Is(errs[i], transport.ErrUnavailable) {
					outage.Store(&errs[i])
				}
			}
		}
	}
	var sending sync.WaitGroup
	for range min(len(keys), maxSending) - 1 { // the caller sends too, because a new goroutine must first grow its stack
		sending.Go(send)
	}
	send()
	sending.Wait()
	var failures []transport.Failure
	for i, err := range errs {
		if err != nil {
			failures = append(failures, transport.Failure{Index: i, ID: msgs[i].UUID, Err: err})
		}
	}
	if failures != nil {
		return &transport.PublishError{Topic: topic, Failures: failures}
	}
	return nil
}

// byKey returns the indexes of the messages of each key. A message without a key is alone.
func byKey(msgs []*message.Message) (all [][]int) {
	at := make(map[string]int)
	for i, msg := range msgs {
		key := transport.Key(msg)
		if n, ok := at[key]; ok && key != "" {
			all[n] = append(all[n], i)
		} else {
			at[key] = len(all)
			all = append(all, []int{i})
		}
	}
	return all
}

// publish tries again only while it is certain that no stream has received the message.
func (t *natsTransport) publish(topic string, msg *message.Message) (err error) {
	if _, taken := msg.Metadata[uuidHeader]; taken {
		return fmt.Errorf("%w: metadata %q is reserved for the message's UUID", transport.ErrRefused, uuidHeader)
	}
	if err := t.Capabilities().Limits.Check(msg); err != nil {
		return err
	}
	if err := msg.Context().Err(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(msg.Context(), callTimeout)
	defer cancel()
	out, done := t.settings.encode(msg), t.engine.Try(topic, "", "publish")
	for {
		err = t.send(ctx, topic, cmp.Or(transport.Key(msg), msg.UUID), out)
		unsent := errors.Is(err, natsgo.ErrDisconnected) || errors.Is(err, jetstream.ErrNoStreamResponse)
		if !unsent || !pause(ctx, 100*time.Millisecond) {
			break
		}
	}
	if err = t.classify(msg.Context(), out.Subject, err); transport.Permanent(err) {
		done(nil) // the broker works
	} else {
		done(err)
	}
	return err
}

func (t *natsTransport) send(ctx context.Context, topic, key string, out *natsgo.Msg) error {
	known, _ := t.subjects.Load(topic)
	subjects, ok := known.([]string)
	if !ok {
		s, err := t.ensureStream(ctx, topic)
		if err != nil {
			return err
		}
		subjects = s.subjects
		t.subjects.Store(topic, subjects)
	}
	out.Subject = subjects[partition.Of(key, len(subjects))]
	_, err := t.js.PublishMsg(ctx, out, jetstream.WithRetryAttempts(0))
	if err != nil {
		t.subjects.Delete(topic) // the stream may be gone
	}
	return t.explain(err)
}

// classify adds the error of package transport that tells an outbox what to do.
func (t *natsTransport) classify(ctx context.Context, subject string, err error) error {
	if err == nil || transport.Permanent(err) || errors.Is(err, transport.ErrTopicUnavailable) {
		return err
	}
	kind := transport.ErrUnavailable
	answer, answered := errors.AsType[*jetstream.APIError](err)
	switch last := t.conn.LastError(); {
	case t.conn.IsClosed() && last == nil:
		kind = transport.ErrClosed
	case errors.Is(err, natsgo.ErrMaxPayload), answered && (answer.ErrorCode == messageTooLarge || answer.ErrorCode == headerTooLarge):
		kind = transport.ErrTooLarge
	case answered, errors.Is(err, jetstream.ErrNoStreamResponse):
		kind = transport.ErrTopicUnavailable
	case errors.Is(last, natsgo.ErrPermissionViolation) && strings.Contains(last.Error(), strings.TrimRight(strconv.Quote(subject), `"0123456789`)):
		kind, err = transport.ErrTopicUnavailable, errors.Join(last, err) // the request itself gets no answer
	case errors.Is(ctx.Err(), context.Canceled):
		return ctx.Err()
	}
	return fmt.Errorf("%w: %w", kind, err)
}

// pause waits for d. It returns false if ctx ends first.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
