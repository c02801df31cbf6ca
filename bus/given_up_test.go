package bus_test

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

// letterBox is a store of dead letters. The test reads them from its channel.
type letterBox struct{ letters chan *event.DeadLetter }

func (l letterBox) Put(_ context.Context, d *event.DeadLetter) error { l.letters <- d; return nil }

// poison publishes two events of one key. It calls handler for the first, which must become a dead
// letter. The second must then be handled.
func poison(t *testing.T, handler func() error, opts ...bus.SubscribeOption) {
	synctest.Test(t, func(t *testing.T) {
		box := letterBox{make(chan *event.DeadLetter, 10)}
		b, topic, calls, later := newBus(t, newMemory(t)), orders(), 0, 0
		all := append([]bus.SubscribeOption{bus.On(func(_ context.Context, e placed) error {
			if e.N == 2 {
				later++
				return nil
			}
			calls++
			return handler()
		}), bus.Ignore[delivered](), bus.WithDeadLetters(box), bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 3})}, opts...)
		bus.Subscribe(b, topic, "g", all...)
		r := start(t, b)
		if err := b.Publish(t.Context(), topic, placed{OrderID: 1, N: 1}, placed{OrderID: 1, N: 2}); err != nil {
			t.Fatal(err)
		}
		await.Virtual(time.Hour)
		if len(box.letters) != 1 || later != 1 {
			t.Errorf("after an hour: %d letters, want 1; later event of the key handled %d times, want 1; handler calls %d", len(box.letters), later, calls)
		}
		if err := r.stop(); err != nil {
			t.Error(err)
		}
	})
}

// A panic counts as a failed attempt. So the event becomes a dead letter after its last attempt,
// and later events of its key are handled.
func TestPanicInAddedMiddlewareIsGivenUp(t *testing.T) {
	t.Parallel()
	poison(t, func() error { return nil }, bus.WithMiddleware(func(next message.HandlerFunc) message.HandlerFunc {
		return func(msg *message.Message) ([]*message.Message, error) {
			if env, err := event.Of(msg); err == nil && env.Version == 1 {
				panic("nil map")
			}
			return next(msg)
		}
	}))
}

func TestHandlerThatAlwaysEndsItsGoroutineIsGivenUp(t *testing.T) {
	t.Parallel()
	poison(t, func() error { runtime.Goexit(); return nil })
}

// slow is a transport whose broker does not answer.
type slow struct{ transport.Transport }

func (s slow) Subscriber(cfg transport.SubscriberConfig) (transport.Subscriber, error) {
	sub, err := s.Transport.Subscriber(cfg)
	return slowSubscriber{sub}, err
}

type slowSubscriber struct{ transport.Subscriber }

func (s slowSubscriber) Subscribe(ctx context.Context, topic string) (<-chan *message.Message, error) {
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(time.Hour):
		return nil, errors.New("no answer in an hour")
	}
}

// An unavailable broker does not delay the end of the program.
func TestRunEndsWithItsContextWhileItSubscribes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBus(t, slow{newMemory(t)})
		bus.Subscribe(b, orders(), "g", bus.Ignore[placed](), bus.Ignore[delivered]())
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		began := time.Now()
		err := b.Run(ctx)
		if took := time.Since(began); took > time.Minute {
			t.Errorf("Run returned %v after %v, its context ended after 1s", err, took)
		}
	})
}

// Kafka supports delays of at most five minutes, and without an inbox the event cannot wait in a
// database. The handler must still not be called too early.
func TestRetryAfterLongerThanTheBrokersLimitIsKept(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		box := letterBox{make(chan *event.DeadLetter, 10)}
		b, topic := newBus(t, newMemory(t, memory.WithStrict(memory.Kafka))), orders()
		var calls []time.Duration
		began := time.Now()
		bus.Handle(b, topic, "g", func(context.Context, placed) error {
			calls = append(calls, time.Since(began))
			if time.Since(began) < time.Hour {
				return bus.RetryAfter(errors.New("429, Retry-After: 3600"), time.Hour)
			}
			return nil
		}, bus.Ignore[delivered](), bus.WithDeadLetters(box))
		r := start(t, b)
		if err := b.Publish(t.Context(), topic, placed{OrderID: 1, N: 1}); err != nil {
			t.Fatal(err)
		}
		await.Virtual(2 * time.Hour)
		if len(calls) != 2 || len(box.letters) != 0 {
			t.Errorf("called after %v, want 0s and 1h; %d letters, want none", calls, len(box.letters))
		}
		if err := r.stop(); err != nil {
			t.Error(err)
		}
	})
}

// brokenFor fails until a given time, like an unavailable database or dead-letter topic.
type brokenFor struct {
	until time.Time
	letterBox
}

func (b brokenFor) Put(ctx context.Context, d *event.DeadLetter) error {
	if time.Now().Before(b.until) {
		return errors.New("away")
	}
	return b.letterBox.Put(ctx, d)
}

// The last attempt fails while the store is unavailable. The dead letter contains the error of that
// attempt.
func TestDeadLetterStoredLateHasTheOriginalError(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		box := brokenFor{time.Now().Add(2 * time.Minute), letterBox{make(chan *event.DeadLetter, 10)}}
		tr := newMemory(t)
		b, topic := newBus(t, tr), orders()
		bus.Handle(b, topic, "g", func(context.Context, placed) error {
			return bus.Permanent(errors.New("no such warehouse"))
		}, bus.Ignore[delivered](), bus.WithDeadLetters(box))
		r := start(t, b)
		if err := b.Publish(t.Context(), topic, placed{OrderID: 1}); err != nil {
			t.Fatal(err)
		}
		if err := tr.Publisher().Publish("orders", message.NewMessage("x", []byte("no event"))); err != nil {
			t.Fatal(err)
		}
		await.Virtual(time.Hour)
		classes := make(map[string]string)
		for range len(box.letters) {
			l := <-box.letters
			classes[l.Class] = l.Reason
		}
		if len(classes) != 2 || !strings.Contains(classes[event.ClassPermanent], "no such warehouse") || classes[event.ClassContract] == "" {
			t.Errorf("letters say %v, want a permanent error and a contract break with their reasons", classes)
		}
		if err := r.stop(); err != nil {
			t.Error(err)
		}
	})
}

// A message of another producer can make the decoder panic. It must not be delivered again and
// again.
func TestDecoderThatPanicsIsAContractBreak(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		box := letterBox{make(chan *event.DeadLetter, 10)}
		tr := newMemory(t)
		b, topic, calls := newBus(t, tr), orders(), 0
		bus.Subscribe(b, topic, "g", bus.Ignore[placed](), bus.Ignore[delivered](), bus.WithDeadLetters(box),
			bus.WithDecoder(func(msg *message.Message) (*event.Envelope, error) {
				if calls++; calls > 20_000 {
					return nil, errors.New("enough")
				}
				parts := strings.Split(string(msg.Payload), "|")
				return &event.Envelope{ID: parts[1]}, nil // panics if the payload has no "|"
			}))
		r := start(t, b)
		began := time.Now()
		if err := tr.Publisher().Publish("orders", message.NewMessage("x", []byte("1"))); err != nil {
			t.Fatal(err)
		}
		letter := <-box.letters
		if calls > 10 {
			t.Errorf("decoder called %d times within %v of virtual time: class %s, %s", calls, time.Since(began), letter.Class, letter.Reason)
		}
		if err := r.stop(); err != nil {
			t.Error(err)
		}
	})
}
