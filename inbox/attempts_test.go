package inbox_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/google/go-cmp/cmp"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/middleware"
)

func TestAttemptsAreCountedPerEventAndOutliveTheProcess(t *testing.T) {
	t.Parallel()
	b := newBundle(t, 1)
	begin := func(in *inbox.Inbox, id string, want int) {
		t.Helper()
		if n, err := in.Attempts().Begin(t.Context(), middleware.Key{Group: group, Source: "shop", ID: id}); n != want || err != nil {
			t.Errorf("attempt %d of %s, %v, want %d", n, id, err, want)
		}
	}
	begin(b.in, "e1", 1)
	begin(b.in, "e1", 2)
	begin(b.in, "e2", 1)

	later, err := inbox.New(openDB(t, b.path+pragmas, 1))
	if err != nil {
		t.Fatal(err)
	}
	begin(later, "e1", 3)
	for range 2 { // the second call finds no attempt left to subtract
		if err := later.Attempts().GiveBack(t.Context(), middleware.Key{Group: group, Source: "shop", ID: "e2"}); err != nil {
			t.Fatal(err)
		}
	}
	begin(later, "e2", 1)
	if err := later.Attempts().GiveBack(t.Context(), middleware.Key{Group: group, Source: "shop", ID: "e1"}); err != nil {
		t.Fatal(err)
	}
	begin(later, "e1", 3)
	for range 2 {
		if err := later.Attempts().Forget(t.Context(), middleware.Key{Group: group, Source: "shop", ID: "e1"}); err != nil {
			t.Fatal(err)
		}
	}
	begin(later, "e1", 1)
}

// If the attempt were counted in the handler's transaction, a failed handler would roll the count
// back.
func TestCountingAnAttemptInTheHandlersTransactionIsAnError(t *testing.T) {
	t.Parallel()
	b := newBundle(t, 1)
	err := b.handle(deliver(event.Envelope{ID: "e1"}), func(msg *message.Message) ([]*message.Message, error) {
		_, err := b.in.Attempts().Begin(msg.Context(), middleware.Key{Group: group, Source: "", ID: "e1"})
		if !errors.Is(err, inbox.ErrNested) {
			t.Errorf("begin: %v, want ErrNested", err)
		}
		return nil, b.in.Attempts().Forget(msg.Context(), middleware.Key{Group: group, Source: "", ID: "e1"})
	})
	if !errors.Is(err, inbox.ErrNested) {
		t.Errorf("forget: %v, want ErrNested", err)
	}
}

// A new process still finds the failures that an earlier one recorded.
func TestAttemptsRememberTheirFailures(t *testing.T) {
	t.Parallel()
	b := newBundle(t, 1)
	ctx := t.Context()
	if h, began, err := attemptHistory(ctx, b.in, middleware.Key{Group: group, Source: "shop", ID: "e1"}); err != nil || h != nil || !began.IsZero() {
		t.Errorf("before any attempt: %v, %v, %v", h, began, err)
	}
	before := time.Now().Add(-time.Second)
	for n := range 2 {
		if _, err := b.in.Attempts().Begin(ctx, middleware.Key{Group: group, Source: "shop", ID: "e1"}); err != nil {
			t.Fatal(err)
		}
		f := event.Failure{Attempt: n + 1, Time: time.Now().UTC(), Node: "host/1", Class: event.ClassTransient, Reason: "no <stock>"}
		if err := b.in.Attempts().(middleware.AttemptLog).Failed(ctx, middleware.Key{Group: group, Source: "shop", ID: "e1"}, f); err != nil {
			t.Fatal(err)
		}
	}
	h, began, err := attemptHistory(ctx, b.in, middleware.Key{Group: group, Source: "shop", ID: "e1"})
	if err != nil || len(h) != 2 || h[1].Attempt != 2 || h[1].Reason != "no <stock>" || began.Before(before) || began.After(h[0].Time) {
		t.Errorf("%+v, began %v, %v", h, began, err)
	}
	l := letter("e1", nil)
	l.History = h
	put(t, b.in, l)
	if diff := cmp.Diff(h, parked(t, b.in, inbox.Filter{})[0].History); diff != "" {
		t.Errorf("the letter's history (-put +read):\n%s", diff)
	}
}

// After a crash the next attempt notes that the one before has no result. If that attempt is given back,
// because of a deploy or an outage, this is still one crash.
func TestAttemptsWithoutAResultAreCounted(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		in, err := inbox.New(d.Migrated(t, dialect.SetInbox))
		must := func(err error) {
			if err != nil {
				t.Fatal(err)
			}
		}
		must(err)
		store := in.Attempts().(interface {
			middleware.AttemptStore
			middleware.AttemptLog
			Interrupted(ctx context.Context, k middleware.Key) ([]event.Failure, int, error)
		})
		begin := func(k middleware.Key) { _, err := store.Begin(t.Context(), k); must(err) }
		note := func(k middleware.Key, n int, reason string) {
			must(store.Failed(t.Context(), k, event.Failure{Attempt: n, Class: event.ClassTransient, Reason: reason}))
		}
		for name, tc := range map[string]struct {
			leave func(k middleware.Key)
			want  int
		}{
			"new":          {func(middleware.Key) {}, 0},
			"one crash":    {func(k middleware.Key) { begin(k) }, 1},
			"two crashes":  {func(k middleware.Key) { begin(k); begin(k); note(k, 1, consume.NoResult) }, 2},
			"two, no note": {func(k middleware.Key) { begin(k); begin(k) }, 2},
			"given back": {func(k middleware.Key) {
				begin(k)
				begin(k)
				note(k, 1, consume.NoResult)
				must(store.GiveBack(t.Context(), k))
			}, 1},
			"crash, result": {func(k middleware.Key) { begin(k); begin(k); note(k, 1, consume.NoResult); note(k, 2, "no stock") }, 0},
			"result, crash": {func(k middleware.Key) { begin(k); note(k, 1, "no stock"); begin(k) }, 1},
		} {
			k := middleware.Key{Group: "billing", Topic: "orders", Source: "shop", ID: name}
			tc.leave(k)
			if _, n, err := store.Interrupted(t.Context(), k); err != nil || n != tc.want {
				t.Errorf("%s: %d attempts without a result, want %d: %v", name, n, tc.want, err)
			}
		}
	})
}

func TestInterruptedBeginCountsNoAttempt(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		attempts, k := b.in.Attempts(), middleware.Key{Group: "billing", Topic: "orders", Source: "shop", ID: "1"}
		_, err := attempts.Begin(t.Context(), k)
		must(t, err)
		blocker, err := b.db.Begin()
		must(t, err)
		_, err = blocker.Exec(`UPDATE seambus_attempts SET attempts = attempts`)
		must(t, err)
		ctx, shutDown := context.WithCancel(t.Context())
		go func() {
			await.Work(200 * time.Millisecond) // Begin waits for the lock
			shutDown()
			await.Work(200 * time.Millisecond) // the driver notices it
			_ = blocker.Rollback()
		}()
		if _, err := attempts.Begin(ctx, k); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want the error of the context", err)
		}
		if n, err := attempts.Begin(t.Context(), k); err != nil || n != 2 {
			t.Errorf("the next attempt is number %d (%v), want 2", n, err)
		}
	})
}

// attemptHistory returns the failures of an event, and when its first attempt began.
func attemptHistory(ctx context.Context, in *inbox.Inbox, k middleware.Key) ([]event.Failure, time.Time, error) {
	store := in.Attempts().(interface {
		middleware.AttemptLog
		FirstAttempt(context.Context, middleware.Key) (time.Time, error)
	})
	failures, err := store.Failures(ctx, k)
	began, beganErr := store.FirstAttempt(ctx, k)
	return failures, began, errors.Join(err, beganErr)
}
