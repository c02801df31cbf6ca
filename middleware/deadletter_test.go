package middleware_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

// The order of dead letter and retry must not matter: all attempts, then exactly one letter.
func TestDeadLetterWaitsForTheLastAttemptInsideAndOutsideRetry(t *testing.T) {
	t.Parallel()
	for _, inside := range []bool{false, true} {
		for _, counted := range []bool{false, true} {
			t.Run(fmt.Sprintf("inside %t counted %t", inside, counted), func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					dead, calls := new(letters), 0
					links := []message.HandlerMiddleware{middleware.DeadLetter(dead), mustRetry(middleware.RetryPolicy{MaxAttempts: 4})}
					if inside {
						links[0], links[1] = links[1], links[0]
					}
					if counted {
						links = append(links, middleware.Attempts(middleware.NewMemoryAttempts()))
					}
					if _, err := chain(failing(99, &calls), links...)(newMessage("1")); err != nil {
						t.Errorf("the message was not settled: %v", err)
					}
					if calls != 4 || len(dead.all) != 1 || dead.all[0].Attempts != 4 {
						t.Errorf("%d calls, letters %+v; want 4 and one", calls, dead.all)
					}
				})
			})
		}
	}
}

// If one DeadLetter is inside another, the inner one writes the dead letter. Middleware between
// them, such as a transaction, must get an error for each failed attempt.
func TestDeadLetterInsideAnotherHidesNoFailure(t *testing.T) {
	t.Parallel()
	outer, inner, calls, failures := new(letters), new(letters), 0, 0
	between := func(next message.HandlerFunc) message.HandlerFunc {
		return func(msg *message.Message) ([]*message.Message, error) {
			out, err := next(msg)
			if err != nil {
				failures++
			}
			return out, err
		}
	}
	retry := mustRetry(middleware.RetryPolicy{MaxAttempts: 3, InitialDelay: time.Nanosecond})
	h := chain(failing(99, &calls), middleware.DeadLetter(outer), retry, between, middleware.DeadLetter(inner))
	if _, err := h(newMessage("1")); err != nil {
		t.Errorf("the message was not settled: %v", err)
	}
	if calls != 3 || failures != 3 || len(outer.all) != 0 || len(inner.all) != 1 || inner.all[0].Attempts != 3 {
		t.Errorf("%d calls, %d failures seen, letters %+v and %+v; want 3, 3, none and one", calls, failures, outer.all, inner.all)
	}
}

// After a timeout the dead letter must be written with a context that has not ended.
func TestDeadLetterHasItsOwnDeadline(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dead := new(letters)
		for _, link := range []message.HandlerMiddleware{
			middleware.Timeout(10 * time.Millisecond), // outside, so the message's context has ended when the dead letter is written
			func(next message.HandlerFunc) message.HandlerFunc { return next },
		} {
			_, err := chain(func(m *message.Message) ([]*message.Message, error) {
				<-m.Context().Done()
				return nil, m.Context().Err()
			}, link, middleware.DeadLetter(dead), middleware.Timeout(10*time.Millisecond))(newMessage("1"))
			if err != nil {
				t.Errorf("the letter was not written: %v", err)
			}
		}
		if len(dead.all) != 2 || dead.all[0].Class != event.ClassTimeout {
			t.Errorf("letters %+v", dead.all)
		}
	})
}

func TestInterruptedAttemptIsNoDeadLetter(t *testing.T) {
	t.Parallel()
	for _, cause := range []error{transport.ErrShutdown, transport.ErrLeaseLost, context.Canceled, errors.New("deploy")} {
		dead := new(letters)
		ctx, cancel := context.WithCancelCause(t.Context())
		msg := newMessage("1")
		deliver(ctx, msg, 1)
		_, err := chain(func(m *message.Message) ([]*message.Message, error) {
			cancel(cause)
			return nil, event.Permanent(m.Context().Err())
		}, middleware.DeadLetter(dead))(msg)
		if err == nil || len(dead.all) != 0 {
			t.Errorf("%v: error %v, letters %d; want the error and none", cause, err, len(dead.all))
		}
	}
}

func TestDeadLetterKeepsTheMessageIfTheLetterCannotBeWritten(t *testing.T) {
	t.Parallel()
	dead := &letters{err: errors.New("store is down")}
	msg := newMessage("1")
	d := deliver(t.Context(), msg, 1)
	_, err := chain(func(*message.Message) ([]*message.Message, error) { return nil, event.Permanent(errBoom) },
		middleware.DeadLetter(dead))(msg)
	if !errors.Is(err, dead.err) || d.Delay() <= 0 {
		t.Errorf("got %v with delay %v, want the store's error and a pause", err, d.Delay())
	}
}

type hostile struct{ text func() string }

func (e hostile) Error() string { return e.text() }

func TestDeadLetterIsWrittenForAnyErrorText(t *testing.T) {
	t.Parallel()
	for name, text := range map[string]func() string{
		"NUL":           func() string { return "a\x00b" },
		"invalid UTF-8": func() string { return "a\xff\xfeb" },
		"2 MB":          func() string { return strings.Repeat("é", 1<<20) },
		"empty":         func() string { return "" },
		"panics":        func() string { panic("no text") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dead := new(letters)
			msg := newMessage("1")
			msg.Metadata["h"], msg.Payload = "v", []byte("raw\x00\xff")
			_, err := chain(func(m *message.Message) ([]*message.Message, error) {
				return []*message.Message{newMessage("half-done")}, event.Permanent(hostile{text})
			}, middleware.DeadLetter(dead))(msg)
			if err != nil || len(dead.all) != 1 {
				t.Fatalf("%v, %d letters", err, len(dead.all))
			}
			got := dead.all[0]
			if r := got.Reason; r == "" || len(r) > 1024 || !utf8.ValidString(r) || strings.ContainsRune(r, 0) {
				t.Errorf("reason %.80q of %d bytes", r, len(r))
			}
			if got.Message == msg || string(got.Message.Payload) != "raw\x00\xff" || got.Message.Metadata["h"] != "v" ||
				got.Message.Metadata[header.DeadReason] != "" {
				t.Errorf("letter is about %+v", got.Message)
			}
		})
	}
}

// Other producers may send different messages with the same id, or without an id. Their dead
// letters must not replace each other.
func TestDeadLettersOfForeignMessagesHaveDifferentIDs(t *testing.T) {
	t.Parallel()
	dead := new(letters)
	h := chain(func(*message.Message) ([]*message.Message, error) { return nil, event.Contract(errBoom) }, middleware.DeadLetter(dead))
	seen := make(map[string]int)
	for _, m := range []*message.Message{
		message.NewMessage("same", []byte("one")), message.NewMessage("same", []byte("two")), message.NewMessage("same", []byte("one")),
		message.NewMessage("", []byte("one")), message.NewMessage("", []byte("one")), message.NewMessage("\xff", []byte("one")), newMessage("e-1"),
	} {
		if _, err := h(m); err != nil {
			t.Fatal(err)
		}
		seen[dead.all[len(dead.all)-1].ID]++
	}
	if len(seen) != 6 || seen["e-1"] != 1 {
		t.Errorf("ids %v, want 6 different ids, one of them e-1", seen)
	}
}

// If the subscription has a decoder, the dead letter has the id that the decoder returns.
func TestDeadLetterOfADecodedMessageHasTheDecodersID(t *testing.T) {
	t.Parallel()
	dead := new(letters)
	h := chain(func(*message.Message) ([]*message.Message, error) { return nil, event.Contract(errBoom) }, middleware.DeadLetter(dead))
	msg := message.NewMessage("uuid", []byte("{}"))
	event.Attach(msg, event.Decoder(func(m *message.Message) (*event.Envelope, error) {
		return &event.Envelope{ID: "theirs-1", Source: "/theirs", Type: "order.placed", Data: m.Payload}, nil
	}))
	if _, err := h(msg); err != nil {
		t.Fatal(err)
	}
	if l := dead.all[0]; l.ID != "theirs-1" || l.Source != "/theirs" {
		t.Errorf("the letter is %q of %q, want what the decoder says", l.ID, l.Source)
	}
}

// limitedPublisher accepts the message, but not with the additional headers of a dead letter.
type limitedPublisher struct {
	recordingPublisher
	limits transport.Limits
}

func (p *limitedPublisher) Publish(topic string, msgs ...*message.Message) error {
	if err := p.limits.Check(msgs[0]); err != nil {
		return err
	}
	return p.recordingPublisher.Publish(topic, msgs...)
}

func TestDeadLetterIsSentWithoutMetadataThatDoesNotFit(t *testing.T) {
	t.Parallel()
	msg := newMessage("e-1")
	pub := &limitedPublisher{recordingPublisher{make(map[string][]*message.Message)}, transport.Limits{Headers: len(msg.Metadata)}}
	_, err := chain(func(*message.Message) ([]*message.Message, error) { return nil, event.Permanent(errBoom) },
		middleware.DeadLetter(middleware.PublishDeadLetters(pub, "dead")))(msg)
	if err != nil || len(pub.sent["dead"]) != 1 || pub.sent["dead"][0].UUID != "e-1" {
		t.Errorf("%v, sent %v", err, pub.sent)
	}
}

type recordingPublisher struct{ sent map[string][]*message.Message }

func (p *recordingPublisher) Publish(topic string, msgs ...*message.Message) error {
	p.sent[topic] = append(p.sent[topic], msgs...)
	return nil
}

func (*recordingPublisher) Close() error { return nil }

func ExampleDeadLetter() {
	pub := &recordingPublisher{sent: make(map[string][]*message.Message)}
	store := middleware.PublishDeadLetters(pub, "orders_print_dead")
	route(func(*message.Message) ([]*message.Message, error) {
		return nil, event.Permanent(errors.New("no such order"))
	}, middleware.DeadLetter(store))
	for _, m := range pub.sent["orders_print_dead"] {
		fmt.Println(m.UUID, m.Metadata[header.DeadReason], m.Metadata[header.DeadHandler], m.Metadata[event.MetaPartitionKey])
	}
	// Output: e-1 no such order print 41
}

// In a plain router a message is delivered again directly after a nack. While the dead letter
// cannot be written, this must not become a busy loop.
func TestPlainRouterWaitsIfADeadLetterCannotBeWritten(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dead, began := &letters{err: errBoom}, time.Now()
		msg := newMessage("1")
		msg.SetContext(t.Context())
		_, err := chain(func(*message.Message) ([]*message.Message, error) { return nil, event.Permanent(errBoom) },
			middleware.DeadLetter(dead))(msg)
		if err == nil || time.Since(began) != 5*time.Second {
			t.Errorf("%v after %v, want an error after 5s", err, time.Since(began))
		}
	})
}

func TestDeadLetterHasTheBrokersKeyWhereTheMessageHasNone(t *testing.T) {
	t.Parallel()
	dead, msg := new(letters), message.NewMessage("foreign", []byte("{"))
	deliver(t.Context(), msg, 1)
	_, _ = chain(func(*message.Message) ([]*message.Message, error) { return nil, event.Permanent(errBoom) }, middleware.DeadLetter(dead))(msg)
	if len(dead.all) != 1 || dead.all[0].Key != "41" {
		t.Errorf("letters %+v, want the delivery's key", dead.all)
	}
}

// circle is an error that wraps itself.
type circle struct{}

func (circle) Error() string   { return "round" }
func (c circle) Unwrap() error { return c }

func TestErrorThatWrapsItselfBecomesADeadLetter(t *testing.T) {
	t.Parallel()
	for name, h := range map[string]message.HandlerFunc{
		"returned": func(*message.Message) ([]*message.Message, error) { return nil, circle{} },
		"panicked": func(*message.Message) ([]*message.Message, error) { panic(circle{}) },
	} {
		dead := new(letters)
		_, err := chain(h, middleware.Recover(), middleware.DeadLetter(dead), mustRetry(middleware.RetryPolicy{MaxAttempts: 1}),
			middleware.Attempts(middleware.NewMemoryAttempts()), middleware.Recover())(newMessage("1"))
		if err != nil || len(dead.all) != 1 || !strings.Contains(dead.all[0].Reason, "round") {
			t.Errorf("%s: %v, letters %+v", name, err, dead.all)
		}
	}
}

// A dead letter has the history of all attempts, oldest first. If there were too many, it has the
// newest ones.
func TestDeadLetterHasTheHistoryOfAllAttempts(t *testing.T) {
	t.Parallel()
	for attempts, first := range map[int]int{3: 1, 60: 11} {
		dead, calls := new(letters), 0
		h := chain(func(*message.Message) ([]*message.Message, error) {
			calls++
			return nil, fmt.Errorf("boom\x00 %d", calls)
		}, middleware.DeadLetter(dead), mustRetry(middleware.RetryPolicy{MaxAttempts: attempts}),
			middleware.Attempts(middleware.NewMemoryAttempts()))
		for n := range attempts {
			msg := newMessage("1")
			deliver(t.Context(), msg, n+1)
			_, _ = h(msg)
		}
		if len(dead.all) != 1 {
			t.Fatalf("%d letters", len(dead.all))
		}
		history := dead.all[0].History
		if len(history) != attempts-first+1 || history[0].Attempt != first || history[0].Reason != fmt.Sprint("boom  ", first) ||
			history[0].Class != event.ClassTransient || history[0].Node == "" || history[0].Time.IsZero() {
			t.Errorf("%d attempts: history of %d beginning %+v", attempts, len(history), history[0])
		}
	}
}

// Some brokers, such as SQS, drop a second message with the same id. They must keep the dead
// letters of different groups, and a new dead letter of an event that failed again.
func TestDeadLettersOfTwoGroupsAreDifferentMessages(t *testing.T) {
	t.Parallel()
	broker := memory.New(memory.WithStrict(memory.SQS))
	defer broker.Close()
	sub, err := broker.Subscriber(transport.SubscriberConfig{Group: "ops"})
	if err != nil {
		t.Fatal(err)
	}
	letters, err := sub.Subscribe(t.Context(), "dead")
	if err != nil {
		t.Fatal(err)
	}
	die := func(group string, msg *message.Message) {
		msg.SetContext(transport.WithDelivery(t.Context(), &transport.Delivery{Topic: "orders", Group: group, Key: "41"}))
		_, err := chain(func(*message.Message) ([]*message.Message, error) { return nil, event.Permanent(errBoom) },
			middleware.DeadLetter(middleware.PublishDeadLetters(broker.Publisher(), "dead")))(msg)
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, group := range []string{"billing", "billing", "shipping"} { // the dead letter of billing is written twice
		die(group, newMessage("e-1"))
	}
	for _, want := range []string{"billing", "shipping", "billing"} {
		letter := <-letters
		if got := letter.Metadata[header.DeadGroup]; got != want {
			t.Errorf("a letter of %q, want %q", got, want)
		}
		if want == "billing" {
			die("billing", letter.Copy()) // the event is redriven and fails again
		}
		letter.Ack()
	}
}

// slowLetters needs this long for each write.
type slowLetters time.Duration

func (d slowLetters) Put(ctx context.Context, _ *event.DeadLetter) error {
	select {
	case <-time.After(time.Duration(d)):
	case <-ctx.Done():
	}
	return ctx.Err()
}

// With a fixed timeout, a large event on a slow connection would be retried forever.
func TestDeadLetterTimeoutGrowsWithThePayload(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		bytes  int
		write  time.Duration
		stored bool
	}{{500, 11 * time.Second, false}, {8 << 20, 25 * time.Second, true}, {8 << 20, 27 * time.Second, false}} {
		synctest.Test(t, func(t *testing.T) {
			handler := chain(failing(99, new(int)), middleware.DeadLetter(slowLetters(c.write)))
			if _, err := handler(message.NewMessage("1", make([]byte, c.bytes))); (err == nil) != c.stored {
				t.Errorf("a write of %d bytes in %v returned %v", c.bytes, c.write, err)
			}
		})
	}
}
