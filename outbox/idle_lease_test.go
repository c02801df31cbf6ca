package outbox_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// The relay lets its lease expire when it is idle on SQLite. It must then sleep, whatever it did
// last. In virtual time a relay that does not sleep hangs the test.
func TestRelaySleepsWhenItsLeaseExpires(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	for seed := range testlevel.Size[uint64](20, 20, 600) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 1))
			some := func(most int) time.Duration { return time.Duration(random.IntN(most)) * time.Millisecond }
			f := newFake()
			f.onCall = func(_ context.Context, _ string, msgs []*message.Message) error {
				await.Work(time.Duration(len(msgs[0].UUID)+len(msgs)) * 3 * time.Millisecond)
				return nil
			}
			box := newBox(t, openDB(t), f, outbox.WithLeaseTTL(600*time.Millisecond))
			start(t, t.Context(), box)
			const events = 60
			for i := range events {
				record(t, box, keyed(fmt.Sprint(i), 1)...)
				await.Virtual(some(25))
				if i%10 == 9 {
					await.Virtual(some(1000))
				}
			}
			await.Virtual(10 * time.Second)
			if n := len(f.ids()); n != events {
				t.Errorf("%d events were sent, want %d", n, events)
			}
		})
	}
}

// A relay that is alone on SQLite polls rarely. Commits of another process do not wake
// it, so it must poll often as soon as it knows of that process.
func TestIdleRelayPollsOftenOnceItIsNotAlone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const retention, keys = 2 * time.Minute, 64
		db, f := openDB(t), newFake()
		f.onCall = func(_ context.Context, _ string, msgs []*message.Message) error {
			if transport.Key(msgs[0]) == "slow" {
				await.Work(5 * time.Second)
			}
			return nil
		}
		opts := []outbox.Option{outbox.WithRetention(retention), outbox.WithLeaseTTL(3 * time.Second), outbox.WithActiveRelays(2)}
		first := newBox(t, db, f, opts...)
		start(t, t.Context(), first)
		record(t, first, keyed("early", 2)...)

		// The first relay wakes between two polls to delete old rows. It sees the pending row of the
		// second relay, and so takes leases again.
		await.Virtual(retention - time.Second)
		second := newBox(t, db, f, opts...)
		start(t, t.Context(), second)
		record(t, second, keyed("slow", 1)...)
		await.Virtual(30 * time.Second)
		var owners int
		if err := db.QueryRow(`SELECT count(DISTINCT owner) FROM seambus_outbox_leases WHERE owner <> ''`).Scan(&owners); err != nil || owners != 2 {
			t.Fatalf("%d relays have leases, so the test proves nothing (error: %v)", owners, err)
		}

		before := len(f.ids())
		for i := range keys {
			record(t, second, keyed(fmt.Sprint(i), 1)...)
		}
		await.Virtual(time.Second)
		if n := len(f.ids()) - before; n != keys {
			t.Errorf("%d events were sent within a second, want %d", n, keys)
		}
	})
}

func TestIdleRelayBeginsTheWorkOfAnotherProcessWithinTwoSecondsAndStaysCheap(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var statements atomic.Int32
		d, f := dialecttest.SQLite(t), newFake()
		healed := refusing(f, "a-1", "b-1")
		db := d.Open(t)
		other, op := newBox(t, db, f), newOperator(t, db)
		box := newBox(t, d.Hooked(t, dialecttest.Hooks{Before: func(_ context.Context, _ string, _ []driver.NamedValue) error {
			statements.Add(1)
			return nil
		}}), f)
		var running sync.WaitGroup
		t.Cleanup(running.Wait)
		running.Go(func() { _ = box.Run(t.Context()) }) // start would make its polls rare

		idleAndThen := func(what string, want int, work func()) {
			t.Helper()
			await.Virtual(2 * time.Minute) // the leases expire
			before := len(f.ids())
			work()
			await.Virtual(2 * time.Second)
			if n := len(f.ids()) - before; n != want {
				t.Errorf("%s: %d events were sent within two seconds, want %d", what, n, want)
			}
		}
		idleAndThen("new rows", 1, func() { record(t, other, slices.Concat(keyed("a", 2), keyed("b", 2), keyed("c", 1))...) })
		idleAndThen("a discard", 1, func() {
			_, err := op.Discard(t.Context(), order(outbox.Filter{ID: "a-1"}))
			check(t, err)
		})
		idleAndThen("a retry", 2, func() {
			healed.Store(true)
			_, err := op.Retry(t.Context(), order(outbox.Filter{ID: "b-1"}))
			check(t, err)
		})
		idleAndThen("a scheduled event", 1, func() {
			check(t, other.InTx(t.Context(), func(tx *sql.Tx) error {
				return other.RecordAt(t.Context(), tx, notes, time.Now().Add(time.Second), note{Key: "d", ID: "d-1"})
			}))
		})
		await.Virtual(2 * time.Minute)
		statements.Store(0)
		await.Virtual(time.Minute)
		if n := statements.Load(); n > 180 {
			t.Errorf("the idle relay sent %d statements in a minute, want at most 180", n)
		}
	})
}
