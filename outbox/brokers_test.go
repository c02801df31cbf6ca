package outbox_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/route"
)

// twoBrokers routes the topic urgent to second, and all others to first.
func twoBrokers(t *testing.T, first, second transport.Transport) transport.Transport {
	t.Helper()
	router, err := route.New(map[string]transport.Transport{"first": first, "second": second}, "first",
		map[string]route.Topic{urgent.Name(): {Transport: "second"}})
	check(t, err)
	return router
}

// timingOut returns a broker whose calls fail after some time while down is true.
func timingOut(down *atomic.Bool, after time.Duration) *fake {
	f := newFake()
	f.onCall = func(context.Context, string, []*message.Message) error {
		if !down.Load() {
			return nil
		}
		await.Work(after)
		return transport.ErrUnavailable
	}
	return f
}

func TestOutageOfOneBrokerDoesNotDelayTheOther(t *testing.T) {
	t.Parallel()
	eachDialectInBubble(t, func(t *testing.T, db *sql.DB) {
		var down atomic.Bool
		down.Store(true)
		first, second, backlog := timingOut(&down, 2*time.Second), newFake(), inTurns(200, 2)
		second.inDB = true // only its own failures may restart the relay
		box := newBox(t, db, twoBrokers(t, first, second), outbox.WithInFlight(150), outbox.WithWorkers(2), outbox.WithLeaseTTL(longLease))
		record(t, box, backlog...)
		start(t, t.Context(), box)
		for i := range 8 {
			if wait := waitOfOther(t, box, second, urgent, fmt.Sprint(i)); wait > 100*time.Millisecond {
				t.Errorf("event %d of the healthy broker has waited for %v", i, wait)
			}
			await.Virtual(700 * time.Millisecond)
		}
		if !box.Stats().Paused || count(t, db, "state = 0 AND attempts = 0") != len(backlog) {
			t.Errorf("stats %+v, want a pause that counts no attempts", box.Stats())
		}
		down.Store(false)
		wantEachOnceInOrder(t, first, backlog, 0)
		if n := len(second.all()); n != 8 || box.Stats().Paused {
			t.Errorf("the healthy broker has %d events, want 8; stats %+v", n, box.Stats())
		}
	})
}

// insertPending writes a row without waking the relay, as another process does. Its key is the first letter of id.
func insertPending(t *testing.T, db *sql.DB, seq int, topic, id string) {
	t.Helper()
	execute(t, db, fmt.Sprintf(`INSERT INTO seambus_outbox (seq, event_id, topic, type, partition_key, payload, metadata)
VALUES (%d, '%s', '%s', 'note.taken', '%.1s', '{}', '')`, seq, id, topic, id))
}

func TestRelayPollsForOneBrokerWhileItDrainsTheBacklogOfAnother(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db, first, second := openDB(t), newFake(), newFake()
		first.onCall = func(context.Context, string, []*message.Message) error {
			await.Work(50 * time.Millisecond)
			return nil
		}
		box := newBox(t, db, twoBrokers(t, first, second), outbox.WithInFlight(2))
		record(t, box, keyed("a", 150)...)
		start(t, t.Context(), box)
		await.Virtual(500 * time.Millisecond)
		began := time.Now()
		insertPending(t, db, 1000, "urgent", "b-1")
		awaitSent(t, second, func(ids []string) bool { return len(ids) == 1 })
		if wait := time.Since(began); wait > 250*time.Millisecond {
			t.Errorf("the event waited for %v, want at most one poll interval", wait)
		}
	})
}

// The backlog spans millions of sequence numbers, and a read that scans all of them times out.
func TestRelayStartsBehindABacklogThatOneStatementCannotScan(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		d.Migrated(t, dialect.SetOutbox)
		synctest.Test(t, func(t *testing.T) {
			var down atomic.Bool
			down.Store(true)
			db := d.Hooked(t, dialecttest.Hooks{Before: func(_ context.Context, text string, args []driver.NamedValue) error {
				has := func(n int64) bool {
					return slices.ContainsFunc(args, func(arg driver.NamedValue) bool { return arg.Value == n })
				}
				unbounded := !strings.Contains(text, "seq <=") || has(math.MaxInt64)
				if strings.Contains(text, "coalesce(topic IN") && unbounded && has(0) {
					return dialect.ErrNoAnswer
				}
				return nil
			}})
			second := newFake()
			box := newBox(t, db, twoBrokers(t, timingOut(&down, 0), second), outbox.WithLeaseTTL(longLease))
			for i := 1; i <= 4; i++ {
				insertPending(t, db, i*1_000_000, notes.Name(), fmt.Sprint("a-", i))
			}
			insertPending(t, db, 2_000_001, "urgent", "b-1")
			insertPending(t, db, 3_500_000, "urgent", "b-2")
			insertPending(t, db, 4_000_001, "urgent", "b-3")
			start(t, t.Context(), box)
			await.Virtual(time.Second)
			wantOrder(t, perKey(second.all())["b"], "b", 3)
		})
	})
}

// Two transactions of one key commit after the relay has read a later row.
func TestHealthyBrokerReadsBehindTheBacklogOfTheOther(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		d.Migrated(t, dialect.SetOutbox)
		synctest.Test(t, func(t *testing.T) {
			var down atomic.Bool
			var scans atomic.Int32
			down.Store(true)
			db := d.Hooked(t, dialecttest.Hooks{Before: func(_ context.Context, text string, args []driver.NamedValue) error {
				reads := strings.HasPrefix(text, "SELECT seq, event_id") && strings.Contains(text, "coalesce(topic IN")
				for _, arg := range args {
					if reads && arg.Value == int64(0) {
						scans.Add(1)
					}
				}
				return nil
			}})
			second := newFake()
			box := newBox(t, db, twoBrokers(t, timingOut(&down, 0), second), outbox.WithLeaseTTL(longLease))
			record(t, box, keyed("a", 20)...)
			start(t, t.Context(), box)
			await.Virtual(time.Second)
			scans.Store(0)
			insertPending(t, db, 40, "urgent", "b-1")
			second.awaitVirtual(t, 1)
			synctest.Wait()
			insertPending(t, db, 30, "urgent", "c-1")
			insertPending(t, db, 35, "urgent", "c-2")
			insertPending(t, db, 41, "urgent", "c-3")
			second.awaitVirtual(t, 4)
			wantOrder(t, perKey(second.all())["c"], "c", 3)
			if n := scans.Load(); n > 0 {
				t.Errorf("%d reads have begun below the backlog", n)
			}
			await.Virtual(time.Second)
		})
	})
}

// A Watermill publisher does not say whether its error is about the topic or the broker.
func TestTopicThatLooksLikeAnOutageDoesNotStopOtherTopics(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var fixed atomic.Bool
		f, events := newFake(), inTurns(50, 3)
		f.onCall = func(_ context.Context, topic string, _ []*message.Message) error {
			if topic == notes.Name() && !fixed.Load() {
				return errors.New("no such topic")
			}
			return nil
		}
		box := newBox(t, openDB(t), f)
		record(t, box, events...)
		start(t, t.Context(), box)
		await.Virtual(time.Minute)
		if wait := waitOfOther(t, box, f, urgent, "first"); wait > 3*time.Second {
			t.Errorf("the first event of another topic has waited for %v", wait)
		}
		await.Virtual(15 * time.Second)
		if wait := waitOfOther(t, box, f, urgent, "second"); wait > 100*time.Millisecond {
			t.Errorf("the second event of another topic has waited for %v", wait)
		}
		if err := box.Failing(); box.Stats().Paused || !strings.Contains(fmt.Sprint(err), "no such topic") {
			t.Errorf("Failing returns %v, and Stats %+v", err, box.Stats())
		}
		fixed.Store(true)
		wantEachOnceInOrder(t, f, events, 2)
	})
}
