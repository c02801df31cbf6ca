package middleware_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport"
)

func TestAttemptsCountHandlerCallsNotDeliveries(t *testing.T) {
	t.Parallel()
	var seen []int
	store := middleware.NewMemoryAttempts()
	h := chain(func(m *message.Message) ([]*message.Message, error) {
		seen = append(seen, middleware.Attempt(m.Context()))
		return nil, errBoom
	}, mustRetry(middleware.RetryPolicy{MaxAttempts: 3}), middleware.Attempts(store))
	for i := range 3 {
		msg := newMessage("1")
		deliver(t.Context(), msg, 50*(i+1)) // the broker's count is wrong
		_, err := h(msg)
		if isExhausted(err) != (i == 2) {
			t.Errorf("delivery %d gave %v", i+1, err)
		}
	}
	if fmt.Sprint(seen) != "[1 2 3]" {
		t.Errorf("attempts %v, want 1 to 3", seen)
	}
}

func TestAttemptsAreForgottenAfterSuccess(t *testing.T) {
	t.Parallel()
	var seen []int
	h := chain(func(m *message.Message) ([]*message.Message, error) {
		seen = append(seen, middleware.Attempt(m.Context()))
		if len(seen) == 1 {
			return nil, errBoom
		}
		return nil, nil
	}, middleware.Attempts(middleware.NewMemoryAttempts()))
	for range 3 {
		_, _ = h(newMessage("1"))
	}
	if fmt.Sprint(seen) != "[1 2 1]" {
		t.Errorf("attempts %v, want 1, 2 and, after success, 1", seen)
	}
}

func TestInterruptedAttemptIsNotCounted(t *testing.T) {
	t.Parallel()
	for _, cause := range []error{transport.ErrShutdown, transport.ErrLeaseLost} {
		store := middleware.NewMemoryAttempts()
		var seen []int
		for range 3 {
			ctx, cancel := context.WithCancelCause(t.Context())
			msg := newMessage("1")
			deliver(ctx, msg, 1)
			_, _ = chain(func(m *message.Message) ([]*message.Message, error) {
				seen = append(seen, middleware.Attempt(m.Context()))
				cancel(cause)
				return nil, m.Context().Err()
			}, middleware.Attempts(store))(msg)
		}
		if fmt.Sprint(seen) != "[1 1 1]" {
			t.Errorf("%v: attempts %v, want the first three times", cause, seen)
		}
	}
}

// A handler that kills its process leaves its attempts in the store. When no attempt is left, the
// handler must not be called again.
func TestHandlerIsNotCalledAfterTheLastAttempt(t *testing.T) {
	t.Parallel()
	store, dead, calls := middleware.NewMemoryAttempts(), new(letters), 0
	for range 3 { // three processes have crashed in the handler
		if _, err := store.Begin(t.Context(), middleware.Key{Group: "fulfillment", Source: "orders", ID: "1", Topic: "orders"}); err != nil {
			t.Fatal(err)
		}
	}
	msg := newMessage("1")
	deliver(t.Context(), msg, 4)
	lasting := struct{ middleware.AttemptStore }{store} // a store that has survived the crashes
	_, err := chain(failing(0, &calls), middleware.DeadLetter(dead), mustRetry(middleware.RetryPolicy{MaxAttempts: 3}),
		middleware.Attempts(lasting))(msg)
	if err != nil || calls != 0 || len(dead.all) != 1 || dead.all[0].Attempts != 3 || dead.all[0].Reason != consume.ErrNoVerdict.Error() {
		t.Errorf("%v, %d calls, letters %+v", err, calls, dead.all)
	}
}

// If the process crashes in the last attempt, the letter still has the class and the text of the last
// known failure. Its history contains the attempts without a result.
func TestDeadLetterAfterACrashNamesTheLastKnownFailure(t *testing.T) {
	t.Parallel()
	memory, dead, calls := middleware.NewMemoryAttempts(), new(letters), 0
	lasting := struct { // a store that has survived the crashes
		middleware.AttemptStore
		middleware.AttemptLog
	}{memory, memory.(middleware.AttemptLog)}
	h := chain(func(*message.Message) ([]*message.Message, error) {
		calls++
		panic("no stock")
	}, middleware.DeadLetter(dead), mustRetry(middleware.RetryPolicy{MaxAttempts: 4}), middleware.Attempts(lasting), middleware.Recover())
	for n := range 5 {
		if n == 1 || n == 3 { // the process crashes in this attempt
			key := middleware.Key{Group: "fulfillment", Source: "orders", ID: "1", Topic: "orders"}
			if _, err := lasting.Begin(t.Context(), key); err != nil {
				t.Fatal(err)
			}
			continue
		}
		msg := newMessage("1")
		deliver(t.Context(), msg, n+1)
		_, _ = h(msg)
	}
	if len(dead.all) != 1 || calls != 2 {
		t.Fatalf("%d letters after %d calls, want 1 after 2", len(dead.all), calls)
	}
	letter, history := dead.all[0], ""
	for _, f := range letter.History {
		history += fmt.Sprint(f.Attempt, " ", f.Class, ", ")
	}
	want := consume.ErrNoVerdict.Error() + "; attempt 3 failed: panic at "
	if letter.Class != event.ClassPanic || !strings.HasPrefix(letter.Reason, want) || !strings.HasSuffix(letter.Reason, "no stock") {
		t.Errorf("%s %q, want a panic and %q", letter.Class, letter.Reason, want)
	}
	if history != "1 panic, 2 transient, 3 panic, 4 transient, " {
		t.Errorf("the history is %s", history)
	}
}

func TestDeadLetterSaysWhenTheFirstAttemptBegan(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dead, calls := new(letters), 0
		h := chain(failing(99, &calls), middleware.DeadLetter(dead), mustRetry(middleware.RetryPolicy{MaxAttempts: 3}),
			middleware.Attempts(middleware.NewMemoryAttempts()))
		began := time.Now()
		for n := range 3 {
			msg := newMessage("1")
			deliver(t.Context(), msg, n+1)
			_, _ = h(msg)
			await.Virtual(time.Hour)
		}
		if len(dead.all) != 1 || !dead.all[0].FirstAttempt.Equal(began) || !dead.all[0].Time.Equal(began.Add(2*time.Hour)) {
			t.Errorf("letters %+v, want the first attempt at %v", dead.all, began)
		}
	})
}

type brokenStore struct{ middleware.AttemptStore }

func (brokenStore) Begin(context.Context, middleware.Key) (int, error) { return 0, errBoom }

// If the store of attempts fails, the event must not become a dead letter, even after many
// deliveries.
func TestFailingStoreCountsNoAttempt(t *testing.T) {
	t.Parallel()
	dead, calls := new(letters), 0
	h := chain(failing(0, &calls), middleware.DeadLetter(dead), mustRetry(middleware.RetryPolicy{MaxAttempts: 2, Jitter: full}),
		middleware.Attempts(brokenStore{}))
	for n := range 5 {
		msg := newMessage("1")
		d := deliver(t.Context(), msg, n+1)
		if _, err := h(msg); !errors.Is(err, errBoom) || d.Delay() <= 0 {
			t.Errorf("delivery %d: %v with delay %v, want the store's error and a pause", n+1, err, d.Delay())
		}
	}
	if calls != 0 || len(dead.all) != 0 {
		t.Errorf("%d calls, %d letters; want none", calls, len(dead.all))
	}
}

// During an outage the delay before the next attempt grows, up to 30 seconds. The inbox's replay always
// reports the same number of deliveries, and a plain router reports none.
func TestUncountedAttemptsBecomeRareDuringAnOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tries := 0
		h := chain(failing(0, new(int)), mustRetry(middleware.RetryPolicy{}), func(next message.HandlerFunc) message.HandlerFunc {
			return func(msg *message.Message) ([]*message.Message, error) { tries++; return next(msg) }
		}, middleware.Attempts(brokenStore{}))
		check := func(name string) {
			if tries < 200 || tries > 300 {
				t.Errorf("%s: %d attempts in an hour, want 200 to 300", name, tries)
			}
			tries = 0
		}
		for began := time.Now(); time.Since(began) < time.Hour; {
			msg := newMessage("parked")
			d := deliver(t.Context(), msg, 1)
			_, _ = h(msg)
			await.Virtual(d.Delay())
		}
		check("parked event")
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		msg := newMessage("plain")
		msg.SetContext(ctx)
		_, _ = h(msg)
		check("plain router")
	})
}

func TestAttemptsAreCountedBeforeTheHandlerIsCalled(t *testing.T) {
	t.Parallel()
	calls := 0
	if _, err := chain(failing(0, &calls), middleware.Attempts(brokenStore{}))(newMessage("1")); !errors.Is(err, errBoom) || calls != 0 {
		t.Errorf("%v after %d calls", err, calls)
	}
}

func ExampleAttempts() {
	retry, err := middleware.Retry(middleware.RetryPolicy{InitialDelay: time.Millisecond})
	if err != nil {
		fmt.Println(err)
		return
	}
	route(func(m *message.Message) ([]*message.Message, error) {
		fmt.Println("attempt", middleware.Attempt(m.Context()))
		if middleware.Attempt(m.Context()) < 2 {
			return nil, errors.New("not yet")
		}
		return nil, nil
	}, retry, middleware.Attempts(middleware.NewMemoryAttempts()))
	// Output:
	// attempt 1
	// attempt 2
}

// When all attempts of an event have failed, its handler is not called any more. If the dead letter
// cannot be written, further deliveries must not count as attempts.
func TestDeliveriesAfterTheLastAttemptAreNotCounted(t *testing.T) {
	t.Parallel()
	store, dead, calls := middleware.NewMemoryAttempts(), &letters{err: errBoom}, 0
	h := chain(failing(99, &calls), middleware.DeadLetter(dead), mustRetry(middleware.RetryPolicy{MaxAttempts: 2}),
		middleware.Attempts(store))
	for n := range 5 {
		msg := newMessage("1")
		if deliver(t.Context(), msg, n+1); n == 4 {
			dead.err = nil
		}
		_, _ = h(msg)
	}
	if calls != 2 || len(dead.all) != 1 || dead.all[0].Attempts != 2 {
		t.Errorf("%d calls, letters %+v; want two attempts", calls, dead.all)
	}
}

// Messages without an id must not share one count.
func TestMessagesWithoutAnIDAreNotCountedTogether(t *testing.T) {
	t.Parallel()
	calls := 0
	h := chain(failing(99, &calls), mustRetry(middleware.RetryPolicy{MaxAttempts: 2}), middleware.Attempts(middleware.NewMemoryAttempts()))
	for range 3 {
		msg := message.NewMessage("", nil)
		deliver(t.Context(), msg, 1)
		if _, err := h(msg); isExhausted(err) {
			t.Errorf("a first delivery gave %v", err)
		}
	}
	if calls != 3 {
		t.Errorf("%d calls, want 3", calls)
	}
}

// A handler publishes a message with its own context, over a transport that keeps contexts. The new
// message has its own attempts.
func TestPublishedWithTheHandlersContextIsAnotherMessage(t *testing.T) {
	t.Parallel()
	retry, store := mustRetry(middleware.RetryPolicy{MaxAttempts: 5}), middleware.NewMemoryAttempts()
	var inner, after int
	child := chain(func(m *message.Message) ([]*message.Message, error) {
		inner = middleware.Attempt(m.Context())
		return nil, nil
	}, retry, middleware.Attempts(store))
	msg := newMessage("parent")
	for range 2 {
		deliver(t.Context(), msg, 1)
		_, _ = chain(func(m *message.Message) ([]*message.Message, error) {
			out := newMessage("child")
			out.SetContext(m.Context())
			if _, err := child(out); err != nil {
				t.Error(err)
			}
			after = middleware.Attempt(m.Context())
			return nil, errBoom
		}, retry, middleware.Attempts(store))(msg)
	}
	if inner != 1 || after != 2 {
		t.Errorf("the child's attempt %d and then the parent's %d, want 1 and 2", inner, after)
	}
}

// A goroutine that a handler has started may call Attempt after the handler has returned.
func TestAttemptMayBeAskedAtAnyTime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		retry := mustRetry(middleware.RetryPolicy{MaxAttempts: 3, InitialDelay: time.Second})
		_, _ = chain(func(m *message.Message) ([]*message.Message, error) {
			ctx := m.Context()
			go func() { await.Work(time.Second); _ = middleware.Attempt(ctx) }()
			return nil, errBoom
		}, retry, middleware.Attempts(middleware.NewMemoryAttempts()))(newMessage("1"))
		await.Virtual(time.Minute)
	})
}

// A handler may still run its last attempt after it has lost the lease. The event must not become a
// dead letter then.
func TestRunningHandlerWithoutALeaseIsNoDeadLetter(t *testing.T) {
	t.Parallel()
	store, dead, calls := middleware.NewMemoryAttempts(), new(letters), 0
	links := []message.HandlerMiddleware{
		middleware.DeadLetter(dead), mustRetry(middleware.RetryPolicy{MaxAttempts: 2, Jitter: full}), middleware.Attempts(store),
	}
	msg := newMessage("1")
	deliver(t.Context(), msg, 1)
	_, _ = chain(failing(99, &calls), links...)(msg)

	ctx, lose := context.WithCancelCause(t.Context())
	slow := newMessage("1")
	deliver(ctx, slow, 2)
	_, _ = chain(func(m *message.Message) ([]*message.Message, error) {
		lose(transport.ErrLeaseLost)
		again := newMessage("1") // delivered again while the first handler still runs
		d := deliver(t.Context(), again, 3)
		if _, err := chain(failing(0, &calls), links...)(again); err == nil || d.Delay() <= 0 || len(dead.all) != 0 {
			t.Errorf("%v with delay %v, letters %v; want it to come again", err, d.Delay(), dead.all)
		}
		return nil, m.Context().Err()
	}, links...)(slow)

	last := newMessage("1")
	deliver(t.Context(), last, 4)
	if _, err := chain(failing(0, &calls), links...)(last); err != nil || calls != 2 || len(dead.all) != 0 {
		t.Errorf("%v, %d calls, letters %v", err, calls, dead.all)
	}
}

// The replay of an event may begin before the delivery that has parked the event ends.
func TestAnotherOpenDeliveryDoesNotRaiseTheAttempt(t *testing.T) {
	t.Parallel()
	count, got := middleware.Attempts(middleware.NewMemoryAttempts()), 0
	second := count(func(msg *message.Message) ([]*message.Message, error) {
		got = middleware.Attempt(msg.Context())
		return nil, nil
	})
	first := count(func(*message.Message) ([]*message.Message, error) { return second(message.NewMessage("a", nil)) })
	if _, err := first(message.NewMessage("a", nil)); err != nil || got != 1 {
		t.Errorf("attempt %d, error %v; want attempt 1", got, err)
	}
}
