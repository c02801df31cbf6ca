package outbox_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/outbox/pgxoutbox"
)

// In a bubble a server's statements take no time, so these counts do not depend on the machine.

func TestFewSmallEventsShareAMarkAndDoNotWaitForIt(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	const events = 20
	for name, c := range map[string]struct {
		each, bytes, inFlight int
		shared                bool
	}{
		"few":           {each: 1, inFlight: 1000, shared: true},
		"many":          {each: 10, inFlight: 1000},
		"large":         {each: 1, bytes: 5000, inFlight: 1000},
		"low in_flight": {each: 1, inFlight: 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := dialecttest.Postgres(t)
			synctest.Test(t, func(t *testing.T) {
				plain, watched, s := watchStatements(t, d)
				f := newFake()
				box := newBox(t, watched, f, outbox.WithLeaseTTL(time.Hour), outbox.WithInFlight(c.inFlight))
				start(t, t.Context(), box)
				for i := range events {
					var some []event.Event
					for n := range c.each {
						some = append(some, note{Key: "a", ID: fmt.Sprint(i, "-", n), Pad: strings.Repeat("x", c.bytes)})
					}
					record(t, box, some...)
					await.Virtual(10 * time.Millisecond)
					if synctest.Wait(); len(f.all()) != (i+1)*c.each {
						t.Fatalf("%d events are published after %d commits", len(f.all()), i+1)
					}
				}
				await.Virtual(50 * time.Millisecond)
				synctest.Wait()
				marks := len(s.containing("SET state = 3"))
				if c.shared && marks > events/4 || !c.shared && marks < events/2 {
					t.Errorf("%d marks for %d commits; want them to be shared: %v", marks, events, c.shared)
				}
				if n := count(t, plain, "state <> 3"); n > 0 {
					t.Errorf("%d rows are not marked", n)
				}
			})
		})
	}
}

func TestRelayReadsOnceForEachSend(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	d := dialecttest.Postgres(t)
	synctest.Test(t, func(t *testing.T) {
		const events, read = 10, "SELECT seq, event_id"
		_, watched, s := watchStatements(t, d)
		pool, err := pgxpool.New(t.Context(), d.DSN)
		check(t, err)
		defer pool.Close()
		f := newFake()
		box := newBox(t, watched, f, outbox.WithLeaseTTL(time.Hour))
		start(t, t.Context(), box)
		synctest.Wait()
		before := len(s.containing(read))
		for n := range events {
			var q pgx.Batch
			check(t, box.Record(t.Context(), pgxoutbox.Batch(&q), notes, note{Key: "a", N: n}))
			check(t, pgxoutbox.Send(t.Context(), box, pool, &q))
			await.Virtual(20 * time.Millisecond)
		}
		synctest.Wait()
		if reads := len(s.containing(read)) - before; reads > events+1 || len(f.all()) != events {
			t.Errorf("%d reads have found %d of %d events", reads, len(f.all()), events)
		}
	})
}
