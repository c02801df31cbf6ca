package outbox_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/crash"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// shares returns the number of ranges of each owner, in ascending order.
func shares(t *testing.T, db *sql.DB) string {
	t.Helper()
	d, err := dialect.For(db)
	check(t, err)
	all, err := dbpool.Collect(t.Context(), dbpool.NewRunner(db, d, dialect.DefaultPrefix), db, dbpool.Column[int],
		`SELECT count(*) FROM seambus_outbox_leases WHERE owner <> '' GROUP BY owner`)
	check(t, err)
	slices.Sort(all)
	return fmt.Sprint(all)
}

func TestOneRelayIsActiveUnlessMoreAreAllowed(t *testing.T) {
	t.Parallel()
	eachDialectInBubble(t, func(t *testing.T, db *sql.DB) {
		f := newFake()
		join := func(active int) (*outbox.Outbox, func() error) {
			box := newBox(t, db, f, outbox.WithLeaseTTL(longLease), outbox.WithPoll(5*time.Minute), outbox.WithActiveRelays(active))
			stop := start(t, t.Context(), box)
			await.Virtual(time.Second)
			return box, stop
		}
		want := func(when, want string) {
			t.Helper()
			await.Virtual(longLease / 2)
			if got := shares(t, db); got != want {
				t.Fatalf("%s, the relays have %s ranges, want %s", when, got, want)
			}
		}
		first, stopFirst := join(1)
		second, _ := join(1)
		join(1)
		record(t, second, inTurns(40, 1)...)
		want("by default", "[16]")
		if n := first.Stats().Published; n != 40 {
			t.Errorf("the first relay has published %d of 40 events", n)
		}
		_, stopThird := join(2)
		want("with a limit of two", "[8 8]")
		check(t, stopThird())
		want("with a limit of one again", "[16]")
		check(t, stopFirst())
		want("after a stop", "[16]")

		// A relay that stores no limit expects an equal share, and takes no more.
		execute(t, db, `INSERT INTO seambus_outbox_relays (owner, expires_at) SELECT 'z', max(expires_at) FROM seambus_outbox_leases`)
		want("beside a relay without a limit", "[5 6]")
	})
}

func TestStandbyTakesOverWhenTheLeaseExpiresOrIsReleased(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const ttl = 10 * time.Second
		db, f := openDB(t), newFake()
		first := newBox(t, db, f, outbox.WithPoll(200*time.Millisecond))
		crashed := start(t, crash.With(t.Context(), crashAt(crash.Claimed, errKilled)), first)
		await.Virtual(3 * time.Second)
		second := newBox(t, db, f)
		stop := start(t, t.Context(), second)
		await.Virtual(4 * time.Second)
		if wait := waitOfOther(t, first, f, notes, "after a crash"); wait > ttl {
			t.Errorf("after a crash, the event has waited for %v", wait)
		}
		if err := crashed(); !errors.Is(err, errKilled) {
			t.Fatalf("Run returned %v, want the crash", err)
		}
		start(t, t.Context(), newBox(t, db, f))
		await.Virtual(time.Second)
		check(t, stop())
		if wait := waitOfOther(t, second, f, notes, "after a stop"); wait > 200*time.Millisecond {
			t.Errorf("after a stop, the event has waited for %v", wait)
		}
	})
}

func TestStandbyReadsNoRows(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var reads atomic.Int32
		d, f := dialecttest.SQLite(t), newFake()
		start(t, t.Context(), newBox(t, d.Open(t), f, outbox.WithPoll(200*time.Millisecond)))
		synctest.Wait()
		standby := newBox(t, d.Hooked(t, dialecttest.Hooks{Before: func(_ context.Context, text string, _ []driver.NamedValue) error {
			if strings.Contains(text, "FROM seambus_outbox ") || strings.Contains(text, "FROM seambus_outbox_scheduled") {
				reads.Add(1)
			}
			return nil
		}}), f)
		start(t, t.Context(), standby)
		await.Virtual(time.Second)
		reads.Store(0)
		record(t, standby, note{Key: "a"})
		await.Virtual(10 * time.Second)
		if n := reads.Load(); n > 0 || len(f.all()) != 1 {
			t.Errorf("the standby has searched for rows %d times, and %d of 1 events are published", n, len(f.all()))
		}
	})
}

// link is one process's connection to a broker.
type link struct {
	*fake

	down atomic.Bool
}

func newLink() *link {
	l := new(link)
	l.fake = timingOut(&l.down, time.Second)
	return l
}

func (l *link) Ping(context.Context) error {
	if l.down.Load() {
		return transport.ErrUnreachable
	}
	return nil
}

func TestRelayHandsOverOnlyToAStandbyThatReachesTheLostBroker(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db, healthy, links := openDB(t), newFake(), []*link{newLink(), newLink(), newLink()}
		var boxes []*outbox.Outbox
		for _, l := range links {
			l.down.Store(true)
			boxes = append(boxes, newBox(t, db, twoBrokers(t, l, healthy), outbox.WithPoll(200*time.Millisecond)))
			start(t, t.Context(), boxes[len(boxes)-1])
			await.Virtual(100 * time.Millisecond)
		}
		events, others := keyed("a", 5), 0
		record(t, boxes[0], events...)
		otherBrokerWorks := func() {
			t.Helper()
			for range 12 {
				await.Virtual(2500 * time.Millisecond)
				if others++; waitOfOther(t, boxes[0], healthy, urgent, fmt.Sprint(others)) > 500*time.Millisecond {
					t.Errorf("event %d of the healthy broker was delayed", others)
				}
			}
			await.Virtual(time.Second)
		}
		otherBrokerWorks()
		if s := boxes[0].Stats(); s.Published != 12 || !s.Paused || boxes[1].Stats().Paused {
			t.Fatalf("no standby reaches the broker, but the first relay has %+v", s)
		}
		links[2].down.Store(false)
		otherBrokerWorks()
		wantOrder(t, links[2].ids(), "a", len(events))
		if n := boxes[1].Stats().Attempts; n > 0 || len(healthy.all()) != others {
			t.Errorf("the standby without a broker has published %d events, and the healthy broker has %d of %d", n, len(healthy.all()), others)
		}
		if s := boxes[0].Stats(); s.Paused || boxes[0].Failing() != nil {
			t.Errorf("the first relay is on standby, but reports %+v and %v", s, boxes[0].Failing())
		}
	})
}

func TestRelayThatTakesOverAgainDoesNotReportItsEarlierOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db, lost, healthy := openDB(t), newLink(), newLink()
		lost.down.Store(true)
		first := newBox(t, db, lost, outbox.WithPoll(200*time.Millisecond))
		start(t, t.Context(), first)
		await.Virtual(100 * time.Millisecond)
		stopSecond := start(t, t.Context(), newBox(t, db, healthy))
		waitOfOther(t, first, healthy.fake, notes, "during the outage")
		lost.down.Store(false)
		await.Virtual(time.Minute)
		check(t, stopSecond())
		await.Virtual(5 * time.Second)
		if s := first.Stats(); s.Paused || shares(t, db) != "[16]" {
			t.Errorf("the broker is available again, but the relay has %s ranges and reports %+v", shares(t, db), s)
		}
	})
}
