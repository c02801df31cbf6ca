package inbox_test

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
)

var fixed = inbox.Order{By: "ada", Why: "fixed"}

func keyed(id, key string) event.Envelope {
	return event.Envelope{ID: id, Source: "shop", Type: "order.placed", PartitionKey: key}
}

// dead returns a dead letter for an event that failed at the given time.
func dead(env event.Envelope, at time.Time) *event.DeadLetter {
	return &event.DeadLetter{
		Message: env.Message(), Topic: "orders", Group: group, ID: env.ID, Source: env.Source, Key: env.PartitionKey,
		Class: event.ClassPermanent, Reason: "no stock", Attempts: 1, Time: at,
	}
}

// hold puts the event as a dead letter that holds its key.
func (b *bundle) hold(t *testing.T, env event.Envelope) {
	t.Helper()
	if err := b.in.Hold().Put(t.Context(), dead(env, time.Now())); err != nil {
		t.Fatal(err)
	}
}

// Producers without a contract may send any names. If the database refused the letter, the event
// would be delivered again forever.
func TestLettersWithAnyNamesAreStored(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		for name, bad := range map[string]string{
			"invalid UTF-8": "\xff\xfe", "NUL": "a\x00b", "long": strings.Repeat("é", 1000), "very long": strings.Repeat("x", 70_000),
		} {
			for field, set := range map[string]func(*event.DeadLetter){
				"key":     func(l *event.DeadLetter) { l.Key = bad },
				"id":      func(l *event.DeadLetter) { l.ID = bad },
				"source":  func(l *event.DeadLetter) { l.Source = bad },
				"type":    func(l *event.DeadLetter) { l.Message.Metadata[header.Type] = bad },
				"uuid":    func(l *event.DeadLetter) { l.Message.UUID = bad },
				"handler": func(l *event.DeadLetter) { l.Handler = bad },
				"reason":  func(l *event.DeadLetter) { l.Reason = bad },
			} {
				env := keyed(name+field, name+field)
				l := &event.DeadLetter{
					Message: env.Message(), Topic: "orders", Group: group, ID: env.ID, Source: env.Source, Key: env.PartitionKey,
					Class: event.ClassContract, Reason: "no contract", Attempts: 1, Time: time.Now(),
				}
				set(l)
				if err := b.in.Hold().Put(t.Context(), l); err != nil {
					t.Errorf("%s %s: %.200v", name, field, err)
				}
			}
		}
	})
}

// Two letters can hold the same key if a message with a contract break follows a dead letter. The
// first letter is handled after the second was put, but it is not a later event.
func TestLetterIsNotOvertakenByEarlierEvents(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		b.hold(t, keyed("e1", "k"))
		b.hold(t, keyed("e2", "k"))
		b.replaying(t, b.effect(t))
		for n, id := range []string{"e1", "e2"} {
			tick(t) // the event is handled after all letters were put
			o := fixed
			o.Filter.ID = id
			if out, err := b.in.Redrive(t.Context(), o); err != nil || out.Done != 1 {
				t.Fatalf("%s: %+v, %v", id, out, err)
			}
			b.await(t, n+1, `SELECT count(*) FROM effects`)
		}
		b.await(t, 0, `SELECT count(*) FROM seambus_held`)
	})
}

// A replay may find the second of two letters while an operator discards it. The key must not stay
// held then.
func TestKeyIsReleasedIfItsLettersAreDiscardedDuringAReplay(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		b.db.SetMaxOpenConns(8)
		b.replaying(t, b.effect(t))
		keys := testlevel.Size(40, 40, 150)
		if d, err := dialect.For(b.db); err != nil || !d.Shared() {
			keys = 10 // with one writer at a time, transactions rarely overlap
		}
		for n := range keys {
			for m := range 3 {
				b.hold(t, keyed(fmt.Sprintf("e%d.%d", n, m), fmt.Sprint(n)))
			}
		}
		var wg sync.WaitGroup
		for n := range 2 {
			wg.Go(func() {
				o := fixed
				for i := n; i < keys; i += 2 {
					o.Filter.Key = fmt.Sprint(i)
					if _, err := b.in.Discard(t.Context(), o); err != nil {
						t.Error(err)
					}
				}
			})
		}
		wg.Wait()
		b.await(t, 0, `SELECT count(*) FROM seambus_held`) // a key that remains here would be held forever
	})
}

// If no event is being handled, Drain returns no error even if its context has already ended.
func TestIdleReplayDrainsAfterItsDeadline(t *testing.T) {
	t.Parallel()
	b := newBundle(t, 1)
	sub, err := b.in.Replay(transport.SubscriberConfig{Group: group, Concurrency: 1})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := sub.Subscribe(t.Context(), "orders"); err != nil {
		t.Fatal(err)
	}
	over, cancel := context.WithCancel(t.Context())
	cancel()
	if err := errors.Join(sub.Drain(over), sub.Close()); err != nil {
		t.Error(err)
	}
}

// replayOf replays the group's parked events directly to h, until the test ends.
func replayOf(t *testing.T, b *bundle, concurrency int, h func(*message.Message)) {
	t.Helper()
	sub, err := b.in.Replay(transport.SubscriberConfig{Group: group, Concurrency: concurrency})
	if err != nil {
		t.Fatal(err)
	}
	messages, err := sub.Subscribe(context.Background(), "orders")
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		for msg := range messages {
			wg.Go(func() { h(msg); msg.Ack() })
		}
	})
	t.Cleanup(func() {
		if err := sub.Close(); err != nil {
			t.Error(err)
		}
		wg.Wait()
	})
}

// While all slots are taken, the replay must wait and not poll the database. If it polled, virtual
// time would stand still here.
func TestReplayWaitsForASlot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, calls := newBundle(t, 4), atomic.Int32{}
		for _, k := range []string{"1", "2", "3"} {
			b.hold(t, keyed("e"+k, k))
		}
		if _, err := b.in.Redrive(t.Context(), fixed); err != nil {
			t.Fatal(err)
		}
		replayOf(t, b, 1, func(*message.Message) { calls.Add(1); await.Work(time.Second) })
		await.Virtual(time.Minute)
		if n := calls.Load(); n != 3 {
			t.Errorf("%d calls, want 3", n)
		}
	})
}

// While the database is read-only, the replay must try again from time to time. Without a pause,
// virtual time would stand still here.
func TestReplayPausesWhileTheDatabaseIsReadOnly(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, calls := newBundle(t, 1), atomic.Int32{}
		b.hold(t, keyed("e1", "k"))
		if _, err := b.in.Redrive(t.Context(), fixed); err != nil {
			t.Fatal(err)
		}
		mustExec(t, b.db, `PRAGMA query_only = 1`)
		replayOf(t, b, 1, func(*message.Message) { calls.Add(1) })
		await.Virtual(time.Minute)
		if n := calls.Load(); n != 0 {
			t.Errorf("%d calls, want none", n)
		}
		mustExec(t, b.db, `PRAGMA query_only = 0`)
		await.Virtual(time.Minute)
		if n := calls.Load(); n != 1 {
			t.Errorf("%d calls, want 1", n)
		}
	})
}

// Keys that fail become due again and again. A redriven key must not wait until they succeed.
func TestRedrivenKeyComesBeforeThoseThatWereTried(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		for _, k := range []string{"1", "2", "3"} {
			if parked, err := b.in.Delay(deliver(keyed("e"+k, k)), time.Microsecond); !parked || err != nil {
				t.Fatal(parked, err)
			}
		}
		b.hold(t, keyed("redriven", "k"))
		if _, err := b.in.Redrive(t.Context(), fixed); err != nil {
			t.Fatal(err)
		}
		first := make(chan string, 4)
		replayOf(t, b, 1, func(msg *message.Message) { first <- msg.UUID })
		if id := <-first; id != "redriven" {
			t.Errorf("%s came first", id)
		}
	})
}

// If a handler takes longer than the lease, no other process may replay its event.
func TestReplayKeepsItsKeyAsLongAsItTakes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, calls := newBundle(t, 4), atomic.Int32{}
		b.hold(t, keyed("e1", "k"))
		if _, err := b.in.Redrive(t.Context(), fixed); err != nil {
			t.Fatal(err)
		}
		replayOf(t, b, 4, func(*message.Message) { calls.Add(1); await.Work(time.Minute) })
		await.Virtual(50 * time.Second)
		if n := calls.Load(); n != 1 {
			t.Errorf("%d calls at once, want 1", n)
		}
		await.Virtual(time.Minute)
	})
}

// Many short events of a key together take longer than its lease. No other process may replay the
// key meanwhile.
func TestReplayKeepsItsKeyThroughManyEvents(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, calls, busy, most := newBundle(t, 4), atomic.Int32{}, atomic.Int32{}, atomic.Int32{}
		const events = 60
		for n := range events {
			b.hold(t, keyed(fmt.Sprint("e", n), "k"))
		}
		if _, err := b.in.Redrive(t.Context(), fixed); err != nil {
			t.Fatal(err)
		}
		replayOf(t, b, 4, func(*message.Message) {
			calls.Add(1)
			most.Store(max(most.Load(), busy.Add(1)))
			await.Work(time.Second)
			busy.Add(-1)
		})
		await.Virtual(2 * events * time.Second)
		if n := calls.Load(); n != events || most.Load() != 1 {
			t.Errorf("%d calls, %d at once; want %d, one by one", n, most.Load(), events)
		}
	})
}

// elsewhere returns a second inbox on b's database. Like an inbox in another process, it cannot
// notify b.
func (b *bundle) elsewhere(t *testing.T) *bundle {
	t.Helper()
	in, err := inbox.New(b.db)
	if err != nil {
		t.Fatal(err)
	}
	return &bundle{db: b.db, in: in}
}

func TestIdleReplaysBeginARedriveOfAnotherProcessWithinTwoSecondsAndStayCheap(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var statements, calls atomic.Int32
		d := dialecttest.SQLite(t)
		other := &bundle{db: d.Migrated(t, dialect.SetInbox)}
		other = other.elsewhere(t)
		b := &bundle{db: d.Hooked(t, dialecttest.Hooks{Before: func(context.Context, string, []driver.NamedValue) error {
			statements.Add(1)
			return nil
		}})}
		b = b.elsewhere(t)
		for range 5 {
			replayOf(t, b, 1, func(*message.Message) { calls.Add(1) })
			await.Virtual(170 * time.Millisecond) // the subscriptions of a service do not start at the same moment
		}
		await.Virtual(5 * time.Minute)
		statements.Store(0)
		await.Virtual(time.Minute)
		if n := statements.Load(); n > 60 {
			t.Errorf("five idle replays sent %d statements in a minute, want at most 60", n)
		}
		for _, id := range []string{"e1", "e2"} {
			other.hold(t, keyed(id, id))
			other.redriveOne(t, id, false)
			before := calls.Load()
			await.Virtual(2 * time.Second)
			if calls.Load() == before {
				t.Errorf("%s has not begun within two seconds", id)
			}
			mustExec(t, other.db, `DELETE FROM seambus_parked; DELETE FROM seambus_held`) // as the inbox's middleware does
			await.Virtual(time.Minute)
		}
	})
}

// Events without a key do not affect each other. Neither a long delay nor a slow handler of one
// delays another.
func TestEventsWithoutAKeyHaveSeparateDelays(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		effect, release := b.effect(t), make(chan struct{})
		d, err := dialect.For(b.db)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range []struct {
			id    string
			delay time.Duration
		}{{"short", 300 * time.Millisecond}, {"long", time.Hour}, {"longer", 2 * time.Hour}, {"stuck", 0}, {"shorter", 200 * time.Millisecond}} {
			if parked, err := b.in.Delay(deliver(keyed(e.id, "")), e.delay); err != nil || !parked {
				t.Fatalf("%s: %v, %v", e.id, parked, err)
			}
		}
		b.replaying(t, func(msg *message.Message) ([]*message.Message, error) {
			if msg.UUID == "stuck" && d.Shared() { // SQLite has one writer, so others would wait
				select {
				case <-release:
				case <-msg.Context().Done():
				}
			}
			return effect(msg)
		})
		b.await(t, 2, `SELECT count(*) FROM effects WHERE id IN ('short', 'shorter')`)
		close(release)
		b.await(t, 3, `SELECT count(*) FROM effects WHERE id IN ('short', 'shorter', 'stuck')`)
		b.await(t, 2, `SELECT count(*) FROM seambus_parked`)
		if all := parked(t, b.in, inbox.Filter{}); len(all) != 2 || all[0].ID != "long" || all[0].Key != "" || all[1].ID != "longer" {
			t.Errorf("parked are %+v", all)
		}
		if n := b.effects(t); n != 3 {
			t.Errorf("%d effects", n)
		}
		if got, err := b.in.Backlog(t.Context()); err != nil || got.Ready != 2 || got.HeldKeys != 0 {
			t.Errorf("backlog %+v, %v", got, err)
		}
	})
}
