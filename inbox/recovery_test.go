package inbox_test

import (
	"bytes"
	"context"
	"database/sql/driver"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/metadata"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// These letters do not hold their keys, so a redrive must look for later events. The group has handled
// thousands of events of one other key since, which makes a scan look cheap to a planner.
func TestOrdersDoNotReadTheIDsOfOtherKeys(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetInbox)
		db.SetMaxOpenConns(1)
		in, err := inbox.New(db)
		if err != nil {
			t.Fatal(err)
		}
		const calls = 8 // PostgreSQL may change a plan after five
		for n := range 4 * calls {
			put(t, in, dead(keyed(fmt.Sprint("e", n), fmt.Sprint(n)), time.Now()))
		}
		next := 0
		reads := func(give func(context.Context, inbox.Order) (inbox.Outcome, error)) int64 {
			return d.CostOf(t, db, func() {
				o := fixed
				o.Filter.ID = fmt.Sprint("e", next)
				if out, err := give(t.Context(), o); err != nil || out.Done != 1 {
					t.Fatalf("%+v, %v", out, err)
				}
				next++
			}).Reads
		}
		addIDs := func(source string, n int) {
			d.Exec(t, db, `INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, handled_at)
SELECT $1, $2, concat('later ', n), 'orders', 'busy', {now} FROM `+dialecttest.Numbers(n), group, source)
			d.Analyze(t, db)
		}
		addIDs("first", 10)
		few := reads(in.Redrive) + reads(in.Discard)
		addIDs("second", 10_000)
		if many := reads(in.Redrive) + reads(in.Discard); many > few+50 {
			t.Errorf("%d reads behind 10,000 ids, and %d behind 10", many, few)
		}
	})
}

// counted is an inbox whose statements are counted.
type counted struct {
	*bundle

	all, onLanes, onIDs, releases atomic.Int64
}

func newCounted(t *testing.T, d dialecttest.Database) *counted {
	t.Helper()
	d.Migrated(t, dialect.SetInbox)
	c := new(counted)
	db := d.Hooked(t, dialecttest.Hooks{Before: func(_ context.Context, text string, _ []driver.NamedValue) error {
		if c.all.Add(1); strings.Contains(text, "seambus_held") {
			c.onLanes.Add(1)
		}
		if strings.Contains(text, "seambus_inbox") {
			c.onIDs.Add(1)
		}
		if strings.HasPrefix(text, "DELETE") && strings.Contains(text, "seambus_held") {
			c.releases.Add(1)
		}
		return nil
	}})
	in, err := inbox.New(db)
	if err != nil {
		t.Fatal(err)
	}
	c.bundle = &bundle{db: db, in: in}
	return c
}

func (c *counted) statements(fn func()) int64 {
	before := c.all.Load()
	fn()
	return c.all.Load() - before
}

// pastOfKeys returns a history of events that each have their own key.
func pastOfKeys(name string, events int) inbox.History {
	return func(_ context.Context, _ string, add func(*message.Message, string) error) (err error) {
		for n := 0; n < events && err == nil; n++ {
			env := versioned(fmt.Sprint(name, n), fmt.Sprint(name, n), 1)
			msg := env.Message()
			msg.Metadata[metadata.Snapshot] = "true"
			err = add(msg, env.ID)
		}
		return err
	}
}

func TestOrdersAndBackfillsNeedNoStatementForEachEvent(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		c := newCounted(t, d)
		order := func(give func(context.Context, inbox.Order) (inbox.Outcome, error)) func(string, int) int64 {
			return func(name string, events int) int64 {
				for n := range events {
					put(t, c.in, dead(versioned(fmt.Sprint(name, n), fmt.Sprint(name, n), 1), time.Now()))
				}
				return c.statements(func() {
					if out, err := give(t.Context(), inbox.Order{All: true, By: "ada", Why: "fixed"}); err != nil || out.Done != events {
						t.Fatalf("%s: %+v, %v", name, out, err)
					}
				})
			}
		}
		repair := func(name string, events int) int64 {
			return c.statements(func() {
				if err := c.in.Repair(t.Context(), group, "orders", pastOfKeys(name, events), "ada", "missed"); err != nil {
					t.Fatal(err)
				}
			})
		}
		for name, cost := range map[string]func(string, int) int64{"redrive": order(c.in.Redrive), "discard": order(c.in.Discard), "repair": repair} {
			if few, many := cost(name+" few", 2), cost(name+" many", 20); many > few {
				t.Errorf("%s: %d statements for 20 events, and %d for 2", name, many, few)
			}
		}
	})
}

// While handlers are quick, the statements that lease, read and release keys each serve many keys. When the
// handlers hang, the keys that have no slot go back to the group.
func TestReplayLeasesManyKeysOnlyWhileItsHandlersAreQuick(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const keys, quick, slots = 1000, 900, 4
		c := newCounted(t, dialecttest.SQLite(t))
		c.db.SetMaxOpenConns(1)
		if err := c.in.Repair(t.Context(), group, "orders", pastOfKeys("e", keys), "ada", "missed"); err != nil {
			t.Fatal(err)
		}
		var calls atomic.Int64
		release := make(chan struct{})
		replayOf(t, c.bundle, slots, func(*message.Message) {
			if calls.Add(1) > quick {
				<-release
			}
			await.Work(time.Millisecond)
		})
		// A key waits a second for a slot. Keys that are not read yet begin to wait only when the others give up.
		await.Virtual(3 * time.Second)
		if n := c.onLanes.Load(); n > quick/3 {
			t.Errorf("%d statements on lanes for %d keys", n, quick)
		}
		if due, err := c.in.DueKeys(t.Context(), group, "orders"); err != nil || len(due) != keys-quick-slots {
			t.Errorf("%d keys are free for other processes, want %d: %v", len(due), keys-quick-slots, err)
		}
		close(release)
		await.Virtual(time.Minute)
		if n, held := calls.Load(), one[int](t, c.db, `SELECT count(*) FROM seambus_held`); n != keys || held != 0 {
			t.Errorf("%d calls and %d held keys, want %d and none", n, held, keys)
		}
	})
}

// The handlers return one by one, a millisecond apart. The last one hangs, which must not keep the other keys blocked.
func TestKeysWithOneEventAreReleasedTogether(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const keys = 60
		c := newCounted(t, dialecttest.SQLite(t))
		c.db.SetMaxOpenConns(1)
		must(t, c.in.Repair(t.Context(), group, "orders", pastOfKeys("e", keys), "ada", "missed"))
		c.releases.Store(0)
		var calls atomic.Int64
		release := make(chan struct{})
		replayOf(t, c.bundle, keys, func(*message.Message) {
			if n := calls.Add(1); n < keys {
				await.Work(time.Duration(n) * time.Millisecond)
			} else {
				<-release
			}
		})
		held := func() int { return one[int](t, c.db, `SELECT count(*) FROM seambus_held`) }
		await.Virtual(200 * time.Millisecond)
		if n := c.releases.Load(); n > keys/4 || held() != 1 {
			t.Errorf("%d statements have released %d keys, want at most %d for all but one", n, keys-held(), keys/4)
		}
		close(release)
		if synctest.Wait(); held() != 0 {
			t.Error("the last key waits for others")
		}
	})
}

// The batch has a live event too. A second call with the same messages finds them handled.
func TestBatchClaimsStoredEventsTogether(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		const events = 20
		c := newCounted(t, d)
		if err := c.in.Repair(t.Context(), group, "orders", pastOfKeys("e", events), "ada", "missed"); err != nil {
			t.Fatal(err)
		}
		mustExec(t, c.db, `DELETE FROM seambus_past_keys`) // otherwise the snapshots of a repair are stale
		arrived, done := make(chan *message.Message), make(chan struct{})
		defer close(done)
		replayOf(t, c.bundle, events, func(msg *message.Message) { arrived <- msg; <-done })
		batch := []*message.Message{deliver(keyed("live", "k"))}
		for range events {
			batch = append(batch, <-arrived)
		}
		handled := 0
		handle := func() {
			if err := c.in.Batch(t.Context(), group, batch, func(_ context.Context, fresh []*message.Message) error {
				handled += len(fresh)
				return nil
			}); err != nil {
				t.Fatal(err)
			}
		}
		c.onIDs.Store(0)
		if handle(); c.onIDs.Load() > 2 {
			t.Errorf("%d statements on ids for %d events", c.onIDs.Load(), events)
		}
		left := one[int](t, c.db, `SELECT count(*) FROM seambus_parked`)
		places := one[int](t, c.db, `SELECT count(*) FROM seambus_inbox WHERE place > 0`)
		if handle(); handled != events+1 || left != 0 || places != events {
			t.Errorf("%d handled, %d still stored, %d ids with a place", handled, left, places)
		}
	})
}

// One statement reads the first events of these keys. It leaves out the large payload.
func TestLargeOrDamagedEventDoesNotAffectTheOtherKeys(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		const size = 100_000
		for _, id := range []string{"damaged", "large", "small"} {
			env := keyed(id, id)
			if id == "large" {
				env.Data = bytes.Repeat([]byte("1"), size)
			}
			b.hold(t, env)
		}
		if _, err := b.in.Redrive(t.Context(), fixed); err != nil {
			t.Fatal(err)
		}
		mustExec(t, b.db, `UPDATE seambus_parked SET metadata = '{' WHERE event_id = 'damaged'`)
		sizes := make(chan int, 3)
		replayOf(t, b, 3, func(msg *message.Message) { sizes <- len(msg.Payload) })
		if n := <-sizes + <-sizes; n != size {
			t.Errorf("%d bytes have arrived, want %d", n, size)
		}
		b.await(t, 1, `SELECT count(*) FROM seambus_parked`)
	})
}

// On PostgreSQL the replay has read all three events when the second one becomes a dead letter.
func TestEventsReadAheadStayBehindANewDeadLetter(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		must(t, b.in.Repair(t.Context(), group, "orders", past(numbered(3, 1)...), "ada", "missed"))
		o := new(order)
		replayOf(t, b, 1, func(msg *message.Message) {
			if msg.UUID == "1" {
				noError(t, b.in.Hold().Put(msg.Context(), dead(keyed("1", "0"), time.Now())))
				return
			}
			noError(t, b.handle(msg, o.handle))
		})
		b.await(t, 0, `SELECT count(*) FROM seambus_held WHERE state = 'replay'`)
		if got := o.of("0"); got != "0" {
			t.Errorf("handled %q, want only the event before the dead letter", got)
		}
	})
}

// A key ends without another read if its events were all read. One that arrives meanwhile must not be left behind.
func TestEventParkedAfterTheLastReadIsReplayed(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		must(t, b.in.Repair(t.Context(), group, "orders", past(numbered(3, 1)...), "ada", "missed"))
		o := new(order)
		replayOf(t, b, 1, func(msg *message.Message) {
			if msg.UUID == "1" {
				b.live(t, o, keyed("live", "0"))
			}
			noError(t, b.handle(msg, o.handle))
		})
		b.await(t, 0, `SELECT count(*) FROM seambus_held`)
		if got := o.of("0"); got != "0 1 2 live" {
			t.Errorf("handled %q", got)
		}
	})
}
