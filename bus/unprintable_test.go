package bus_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"unicode"
	"unicode/utf8"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/middleware"
)

// selfish is an error that wraps itself.
type selfish struct{ inner error }

func (*selfish) Error() string   { return "selfish" }
func (e *selfish) Unwrap() error { return e.inner }

// unprintable returns errors that are hard to store or to unwrap.
func unprintable(n uint64) error {
	switch n {
	case 1:
		return errors.New("no\x00stock")
	case 2:
		return errors.New("no \xff\xfe stock")
	case 3:
		return errors.New(strings.Repeat("no stock ", 2<<20/9))
	case 4:
		panic(42)
	default:
		e := new(selfish)
		e.inner = e
		return e
	}
}

// If a handler's error contains text that cannot be stored or printed, the event becomes a dead
// letter with a readable form of it, on each database. If a redrive fails with the same error,
// there is one dead letter again, with the same events behind it.
func TestUnprintableErrorsAreStoredReadably(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetInbox)
		in, err := inbox.New(db)
		if err != nil {
			t.Fatal(err)
		}
		var calls atomic.Int32
		f := &flow{db: db, in: in, tr: newMemory(t), topic: orders()}
		b := newBus(t, f.tr, bus.WithInbox(in), bus.WithOnDead(bus.HoldKey),
			bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 1}))
		bus.Handle(b, f.topic, "fulfillment", func(_ context.Context, e placed) error {
			calls.Add(1)
			return unprintable(uint64(e.OrderID))
		}, bus.Ignore[delivered]())
		r := start(t, b)
		const failures = 5
		for k := range int64(failures) {
			if err := b.Publish(t.Context(), f.topic, placedEvent(k+1, 1), placedEvent(k+1, 2)); err != nil {
				t.Fatal(err)
			}
		}
		wantDead := func(revision int) {
			t.Helper()
			var all []inbox.Parked
			await.Success(t, fmt.Sprintf("%d dead of %d parked, at revision %d", failures, 2*failures, revision), func() error {
				if all, err = in.Parked(t.Context(), inbox.Filter{State: inbox.StateDead}); err != nil {
					t.Fatal(err)
				}
				if parked := countRows(t, f, "seambus_parked"); len(all) != failures || all[0].Revision < revision || parked != 2*failures {
					return fmt.Errorf("%d dead of %d", len(all), parked)
				}
				return nil
			})
			for _, p := range all {
				if p.Reason == "" || len(p.Reason) > 1024 || !utf8.ValidString(p.Reason) || strings.ContainsFunc(p.Reason, unicode.IsControl) ||
					len(p.History) == 0 || p.History[0].Reason == "" {
					t.Errorf("%s: %q, %+v", p.ID, p.Reason, p.History)
				}
			}
		}
		wantDead(0)
		if out, err := in.Redrive(t.Context(), operator); err != nil || out.Done != failures {
			t.Fatalf("%+v, %v", out, err)
		}
		await.That(t, "each is handled again", func() bool { return calls.Load() >= 2*failures })
		wantDead(2)
		if err := r.stop(); err != nil {
			t.Error(err)
		}
		if n := calls.Load(); n != 2*failures {
			t.Errorf("%d calls, want %d: one each, and one for each redrive", n, 2*failures)
		}
	})
}
