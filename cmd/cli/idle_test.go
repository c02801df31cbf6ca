package cli

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
)

// The tests of inbox and outbox check the two seconds in virtual time. This one logs the real time.
func TestIdleServiceBeginsTheWorkOfAnotherProcess(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		d.Migrated(t, dialect.SetInbox, dialect.SetOutbox)
		var polls, calls atomic.Int32
		db := d.Hooked(t, dialecttest.Hooks{Before: func(_ context.Context, text string, _ []driver.NamedValue) error {
			if strings.Contains(text, "not_before LIMIT 1") {
				polls.Add(1)
			}
			return nil
		}})
		tr, topic := memory.New(), event.NewTopic("orders", shipped{})
		in, inErr := inbox.New(db)
		box, boxErr := outbox.New(db, tr)
		succeeds(t, errors.Join(inErr, boxErr))
		b, err := bus.New(tr, bus.WithInbox(in), bus.WithOutbox(box))
		succeeds(t, err)
		bus.Handle(b, topic, "shipping", func(context.Context, shipped) error {
			if calls.Add(1) == 1 {
				return bus.Permanent(errors.New("no such warehouse"))
			}
			return nil
		})
		var running sync.WaitGroup
		t.Cleanup(running.Wait)
		running.Go(func() { _ = errors.Join(b.Run(t.Context()), tr.Close()) })
		<-b.Ready()
		succeeds(t, box.InTx(t.Context(), func(tx *sql.Tx) error { return box.Record(t.Context(), tx, topic, shipped{"41", 1}) }))
		await.That(t, "the event is a dead letter", func() bool {
			n, _ := in.CountParked(t.Context(), inbox.Filter{State: inbox.StateDead})
			return n == 1
		})

		idleAndThen := func(line string, done func() bool) {
			t.Helper()
			polls.Store(0)
			await.That(t, "the service is idle", func() bool { return polls.Load() >= 3 })
			cmd, out := start(t, slices.Concat(words(line+" --by ann --why test"), flagsOf(t, d))...)
			if err := cmd.Wait(); err != nil {
				t.Fatalf("%s: %v: %s", line, err, out)
			}
			ordered := time.Now()
			await.That(t, line, done)
			t.Logf("%s took %v", line, time.Since(ordered).Round(time.Millisecond))
		}
		idleAndThen("deadletter redrive --id 41-1", func() bool { return calls.Load() == 2 })
		idleAndThen("outbox replay --id 41-1", func() bool { return box.Stats().Published >= 2 })
	})
}
