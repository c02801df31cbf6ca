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

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

const roundTrip = 20 * time.Millisecond

var urgent = event.NewTopic("urgent", note{})

// oneByOne returns a broker like SQS. It needs a round trip for each message of a key, and takes different
// keys in parallel.
func oneByOne() *fake {
	f := newFake()
	f.onCall = func(_ context.Context, _ string, msgs []*message.Message) error {
		ofKey, most := make(map[string]int), 0
		for _, msg := range msgs {
			ofKey[transport.Key(msg)]++
			most = max(most, ofKey[transport.Key(msg)])
		}
		await.Work(time.Duration(most) * roundTrip)
		return nil
	}
	return f
}

// inTurns returns n events for each of so many keys, with the keys in turn.
func inTurns(keys, n int) (events []event.Event) {
	for i := range keys * n {
		key := fmt.Sprint("k", i%keys)
		events = append(events, note{Key: key, N: i/keys + 1, ID: fmt.Sprint(key, "-", i/keys+1)})
	}
	return events
}

// waitOfOther records an event, and returns how long the broker has to wait for it.
func waitOfOther(t *testing.T, box *outbox.Outbox, f *fake, topic *event.Topic, id string) time.Duration {
	t.Helper()
	check(t, box.InTx(t.Context(), func(tx *sql.Tx) error { return box.Record(t.Context(), tx, topic, note{Key: id, ID: id}) }))
	began := time.Now()
	awaitSent(t, f, func(ids []string) bool { return slices.Contains(ids, id) })
	return time.Since(began)
}

func awaitSent(t *testing.T, f *fake, done func(ids []string) bool) {
	t.Helper()
	deadline := time.After(10 * time.Minute)
	for _, changed := f.progress(); !done(f.ids()); _, changed = f.progress() {
		select {
		case <-changed:
		case <-deadline:
			t.Fatalf("the broker has only %d messages", len(f.ids()))
		}
	}
}

// wantEachOnceInOrder waits for the events, whose ids are a key, a dash and a rising number.
func wantEachOnceInOrder(t *testing.T, f *fake, events []event.Event, others int) {
	t.Helper()
	awaitSent(t, f, func(ids []string) bool { return len(ids) >= len(events)+others })
	await.Virtual(time.Second)
	seen, last := make(map[string]bool), make(map[string]int)
	for _, s := range f.all() {
		if seen[s.id] {
			t.Fatalf("%s was sent twice", s.id)
		}
		seen[s.id] = true
		if last[s.key]++; s.key != "" && strings.Contains(s.id, "-") && s.id != fmt.Sprint(s.key, "-", last[s.key]) {
			t.Fatalf("%s was sent as event %d of its key", s.id, last[s.key])
		}
	}
}

func TestOtherKeysPassABacklog(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	const callOf64 = 64 * roundTrip
	for name, c := range map[string]struct {
		events  []event.Event
		options []outbox.Option
		wait    time.Duration // the first other event may wait for one running call if it has all the room or all workers
	}{
		"one key": {keyed("a", 1200), []outbox.Option{outbox.WithInFlight(300)}, time.Second},
		"more keys than workers": {
			inTurns(6, 250), []outbox.Option{outbox.WithInFlight(1000), outbox.WithBatch(100), outbox.WithWorkers(4)}, callOf64 + time.Second,
		},
		"no key":           {keyed("", 1200), []outbox.Option{outbox.WithInFlight(400), outbox.WithBatch(100), outbox.WithWorkers(2)}, callOf64 + time.Second},
		"little room":      {keyed("a", 200), []outbox.Option{outbox.WithInFlight(8)}, time.Second},
		"room for one row": {keyed("a", 100), []outbox.Option{outbox.WithInFlight(1)}, time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { passBacklog(t, openDB(t), c.events, c.wait, c.options...) })
		})
	}
}

func TestOtherKeysPassSeveralBacklogsOnEachDatabase(t *testing.T) {
	t.Parallel()
	eachDialectInBubble(t, func(t *testing.T, db *sql.DB) {
		passBacklog(t, db, slices.Concat(keyed("a", 400), keyed("b", 400), keyed("c", 400)), time.Second, outbox.WithInFlight(300))
	})
}

func passBacklog(t *testing.T, db *sql.DB, events []event.Event, firstWait time.Duration, options ...outbox.Option) {
	t.Helper()
	f := oneByOne()
	box := newBox(t, db, f, append(options, outbox.WithLeaseTTL(longLease))...)
	record(t, box, events...)
	start(t, t.Context(), box)
	await.Virtual(50 * time.Millisecond)
	if wait := waitOfOther(t, box, f, notes, "first"); wait > firstWait {
		t.Errorf("the first other key has waited for %v", wait)
	}
	if wait := waitOfOther(t, box, f, notes, "second"); wait > 200*time.Millisecond {
		t.Errorf("the second other key has waited for %v", wait)
	}
	held := count(t, db, "state = 1")
	if d, err := box.Depth(t.Context()); err != nil || held == 0 || d.Held != 0 || d.Pending < int64(held) {
		t.Errorf("depth %+v, %v; want the %d held rows to count as pending", d, err, held)
	}
	wantEachOnceInOrder(t, f, events, 2)
	if left := count(t, db, "state <> 3"); left > 0 {
		t.Errorf("%d rows are not published", left)
	}
}

func TestABusyKeyKeepsItsRate(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	for _, others := range []int{0, 1} {
		synctest.Test(t, func(t *testing.T) {
			db, f, events := openDB(t), oneByOne(), keyed("a", 1500)
			box := newBox(t, db, f, outbox.WithInFlight(400))
			record(t, box, events...)
			record(t, box, keyed("b", others)...)
			began := time.Now()
			start(t, t.Context(), box)
			await.Virtual(5 * time.Second)
			if held := count(t, db, "state = 1"); (held > 0) != (others > 0) {
				t.Errorf("%d rows are held beside %d other keys", held, others)
			}
			if n := box.Stats().InFlight; n > 400 {
				t.Errorf("%d rows are in flight", n)
			}
			awaitSent(t, f, func(ids []string) bool { return len(ids) == len(events)+others })
			if took, want := time.Since(began), 1500*roundTrip; took > want+roundTrip {
				t.Errorf("the key took %v beside %d other keys, want %v", took, others, want)
			}
		})
	}
}

func TestEqualKeysAreNotHeld(t *testing.T) {
	t.Parallel()
	testlevel.Long(t)
	for _, keys := range []int{4, 30, 200} {
		synctest.Test(t, func(t *testing.T) {
			db, f, events := openDB(t), oneByOne(), inTurns(keys, 1200/keys)
			box := newBox(t, db, f, outbox.WithInFlight(400))
			execute(t, db, `CREATE TRIGGER no_holds BEFORE UPDATE ON seambus_outbox WHEN new.state = 1 BEGIN SELECT raise(ABORT, 'held'); END`)
			record(t, box, events...)
			start(t, t.Context(), box)
			wantEachOnceInOrder(t, f, events, 0)
		})
	}
}

func TestOtherTopicsPassASlowTopicWithManyKeys(t *testing.T) {
	t.Parallel()
	eachDialectInBubble(t, func(t *testing.T, db *sql.DB) {
		const slowCall = 2 * time.Second
		f, events := newFake(), inTurns(600, 2)
		var refused atomic.Bool
		f.onCall = func(_ context.Context, topic string, _ []*message.Message) error {
			if topic == notes.Name() {
				await.Work(slowCall)
			}
			return nil
		}
		f.onOne = func(msg *message.Message) error {
			if msg.UUID == "refused" && !refused.Swap(true) {
				return errors.New("not now")
			}
			return nil
		}
		box := newBox(t, db, f, outbox.WithBatch(100), outbox.WithWorkers(2), outbox.WithLeaseTTL(longLease), outbox.WithBackoff(time.Millisecond, time.Millisecond))
		record(t, box, events...)
		start(t, t.Context(), box)
		await.Virtual(50 * time.Millisecond)
		if wait := waitOfOther(t, box, f, urgent, "first"); wait > slowCall {
			t.Errorf("the other topic has waited for %v, want one call at most", wait)
		}
		for _, id := range []string{"second", "refused"} {
			if wait := waitOfOther(t, box, f, urgent, id); wait > time.Second {
				t.Errorf("the event %s has waited for %v", id, wait)
			}
		}
		wantEachOnceInOrder(t, f, events, 3)
	})
}

// Rows stay in flight until their group has acknowledged them, so the relay cannot take them back.
func TestOtherKeysPassAKeyWhoseGroupHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db, broker := openDB(t), memory.New()
		defer broker.Close()
		sub, err := broker.Subscriber(subscriber("g"))
		check(t, err)
		msgs, err := sub.Subscribe(t.Context(), "notes")
		check(t, err)
		box := newBox(t, db, broker, outbox.WithInFlight(100))
		record(t, box, keyed("a", 400)...)
		start(t, t.Context(), box)
		hanging := <-msgs
		await.Virtual(time.Minute)
		record(t, box, keyed("b", 1)...)
		select {
		case other := <-msgs:
			other.Ack()
		case <-time.After(time.Second):
			t.Fatal("the other key has not arrived")
		}
		hanging.Ack()
		for n := 2; n <= 400; n++ {
			msg := await.Receive(t, "the next event of the key", msgs)
			if msg.Ack(); msg.UUID != fmt.Sprint("a-", n) {
				t.Fatalf("%s came as event %d", msg.UUID, n)
			}
		}
	})
}

func TestStatusTellsABacklogFromARelayThatHasStopped(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.Long(t)
	t.Parallel()
	for name, others := range map[string]int{"pending": 0, "held": 1} {
		t.Run(name, func(t *testing.T) {
			eachDialect(t, func(t *testing.T, db *sql.DB) {
				box := newBox(t, db, newFake())
				op, err := box.Operator()
				check(t, err)
				record(t, box, keyed("a", 300)...)
				record(t, box, keyed("b", others)...)
				d, err := dialect.For(db)
				check(t, err)
				change := func(set string, ago time.Duration) {
					t.Helper()
					s := d.Statement(`UPDATE seambus_outbox SET ` + set)
					_, err := db.Exec(s.Text, s.Args(ago.Microseconds())...)
					check(t, err)
				}
				want := func(when string, backlog bool, held int64) {
					t.Helper()
					if s, err := op.Status(t.Context()); err != nil || s.Backlog != backlog || s.Held != held || s.Oldest < time.Hour-time.Second {
						t.Errorf("%s: %+v, %v", when, s, err)
					}
				}
				change(`created_at = {ago $1} WHERE partition_key = 'a'`, time.Hour)
				want("before the first row", false, 0)
				if others > 0 {
					change(`state = 1, created_at = {ago $1}{mysql , blocked_key = CONCAT(topic, 0x00, partition_key)} WHERE partition_key = 'a'`, time.Hour)
				}
				const publish = `state = 3, published_at = {ago $1}{mysql , blocked_key = NULL} WHERE event_id = 'a-1'`
				change(publish, 0)
				want("while rows are published", true, 0)
				change(publish, 61*time.Second)
				want("after a stop", false, 0)
				if others > 0 {
					change(publish, 0)
					change(`error_class = 'transient', last_attempt_at = {ago $1} WHERE event_id = 'a-2'`, 0)
					want("after a failure", false, 299)
				}
			})
		})
	}
}

func TestABacklogKeepsItsOrderThroughRestartsAndFailures(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db, f, events := openDB(t), oneByOne(), keyed("a", 2000)
		var refusing atomic.Bool
		f.onOne = func(msg *message.Message) error {
			if transport.Key(msg) == "a" && refusing.Load() {
				return errors.New("not now")
			}
			return nil
		}
		relay := func() (*outbox.Outbox, func() error) {
			box := newBox(t, db, f, outbox.WithInFlight(300), outbox.WithBackoff(time.Second, time.Second), outbox.WithActiveRelays(2))
			return box, start(t, t.Context(), box)
		}
		others := 0
		othersPass := func(box *outbox.Outbox, when string, failing bool) {
			t.Helper()
			await.Virtual(4 * time.Second)
			if others++; waitOfOther(t, box, f, notes, fmt.Sprint("other", others)) > time.Second {
				t.Errorf("%s, another key has waited", when)
			}
			if d, err := box.Depth(t.Context()); err != nil || d.Pending+d.Held < 500 || (d.Held > 500) != failing || (d.Held > 0) != failing {
				t.Errorf("%s, the depth is %+v, %v", when, d, err)
			}
			if age, err := box.Age(t.Context()); err != nil || age < 4*time.Second {
				t.Errorf("%s, the age is %v, %v", when, age, err)
			}
		}
		first, stop := relay()
		record(t, first, events[:1900]...)
		othersPass(first, "at the start", false)
		check(t, stop())
		second, stop := relay()
		othersPass(second, "after a restart", false)
		record(t, second, events[1900:]...)
		othersPass(second, "after new events of the key", false)
		refusing.Store(true)
		othersPass(second, "during a failure", true)
		refusing.Store(false)
		othersPass(second, "after the failure", false)
		third, _ := relay()
		othersPass(third, "beside another relay", false)
		check(t, stop())
		othersPass(third, "after a change of leases", false)
		wantEachOnceInOrder(t, f, events, others)
	})
}

func TestRelayGoesOnIfRowsAreDeletedBetweenItsTwoReads(t *testing.T) {
	t.Parallel()
	testlevel.Long(t)
	synctest.Test(t, func(t *testing.T) {
		d := dialecttest.SQLite(t)
		operator := d.Migrated(t, dialect.SetOutbox)
		var deleted atomic.Bool
		db := d.Hooked(t, dialecttest.Hooks{Before: func(ctx context.Context, text string, _ []driver.NamedValue) (err error) {
			loadsByNumber := strings.HasPrefix(text, "SELECT") && strings.Contains(text, "state = 0 AND seq IN")
			if loadsByNumber && !deleted.Swap(true) {
				_, err = operator.ExecContext(ctx, `DELETE FROM seambus_outbox WHERE state = 0 AND topic <> 'urgent'`)
			}
			return err
		}})
		f := newFake()
		f.onCall = func(context.Context, string, []*message.Message) error {
			await.Work(500 * time.Millisecond)
			return nil
		}
		box := newBox(t, db, f, outbox.WithInFlight(400), outbox.WithBatch(100))
		record(t, box, inTurns(300, 10)...)
		check(t, box.InTx(t.Context(), func(tx *sql.Tx) error { return box.Record(t.Context(), tx, urgent, note{Key: "early", ID: "early"}) }))
		start(t, t.Context(), box)
		await.That(t, "the rows are deleted", deleted.Load)
		waitOfOther(t, box, f, urgent, "late")
	})
}
