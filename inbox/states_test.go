package inbox_test

import (
	"context"
	"database/sql"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
)

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Error(err)
	}
}

// wantStates checks the ids and states of all parked events.
func (b *bundle) wantStates(t *testing.T, want string) {
	t.Helper()
	var all []string
	for _, p := range parked(t, b.in, inbox.Filter{}) {
		all = append(all, p.ID+" "+p.State)
	}
	if got := strings.Join(all, ", "); got != want {
		t.Errorf("parked are %q, want %q", got, want)
	}
}

// giveUp stores the letter of a delivered message, and returns the outcome that the inbox has noted.
func (b *bundle) giveUp(t *testing.T, msg *message.Message) string {
	t.Helper()
	env, err := event.Of(msg)
	noError(t, err)
	s := consume.Of(msg)
	noError(t, b.in.Hold().Put(msg.Context(), dead(*env, time.Now())))
	return s.Outcome
}

// inBatch applies the events in one batch.
func (b *bundle) inBatch(t *testing.T, events ...event.Envelope) error {
	t.Helper()
	var msgs []*message.Message
	for _, e := range events {
		msgs = append(msgs, deliver(e))
	}
	return b.in.Batch(t.Context(), group, msgs, func(ctx context.Context, fresh []*message.Message) error {
		for _, msg := range fresh {
			if _, err := inbox.Tx(ctx).ExecContext(ctx, `INSERT INTO effects (id) VALUES ('`+msg.UUID+`')`); err != nil {
				return err
			}
		}
		return nil
	})
}

// atEachLevel runs a test on each database and at each isolation level, with empty tables.
func atEachLevel(t *testing.T, each func(*testing.T, func(*testing.T, dialecttest.Database)), fn func(*testing.T, *bundle)) {
	t.Helper()
	t.Parallel()
	each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetInbox)
		mustExec(t, db, `CREATE TABLE effects (id VARCHAR(255) NOT NULL)`)
		for _, level := range []sql.IsolationLevel{sql.LevelReadCommitted, sql.LevelRepeatableRead, sql.LevelSerializable} {
			in, err := inbox.New(db, inbox.WithIsolation(level))
			if err != nil {
				t.Fatal(err)
			}
			t.Run(level.String(), func(t *testing.T) { fn(t, &bundle{db: db, in: in}) })
			for _, table := range []string{"effects", "seambus_inbox", "seambus_parked", "seambus_held", "seambus_versions"} {
				mustExec(t, db, `DELETE FROM `+table)
			}
		}
	})
}

// untilItWaits starts fn, and returns when fn waits for the lock on an id or has ended.
func (b *bundle) untilItWaits(t *testing.T, wg *sync.WaitGroup, fn func()) {
	t.Helper()
	waiting := `SELECT count(*) FROM information_schema.processlist WHERE db = database() AND id <> connection_id()
AND info LIKE '%seambus_inbox%' AND state IN ('Update', 'Sending data', 'Statistics', 'executing')`
	if d, _ := dialect.For(b.db); d.Name() == dialect.Postgres {
		waiting = `SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND application_name = current_setting('application_name')`
	}
	ended := make(chan bool, 1)
	wg.Go(func() { fn(); ended <- true })
	await.That(t, "the transaction waits", func() bool { return len(ended) > 0 || one[int](t, b.db, waiting) > 0 })
}

func TestEventThatIsBeingHandledIsNeitherGivenUpNorDelayed(t *testing.T) {
	atEachLevel(t, dialecttest.EachServer, func(t *testing.T, b *bundle) {
		for id, late := range map[string]func(*message.Message){
			"letter": func(msg *message.Message) {
				if got := b.giveUp(t, msg); got != consume.Duplicate {
					t.Errorf("the outcome is %q, want a duplicate", got)
				}
			},
			"delay": func(msg *message.Message) {
				_, err := b.in.Delay(msg, time.Hour)
				noError(t, err)
			},
		} {
			var wg sync.WaitGroup
			noError(t, b.handle(deliver(keyed(id, id)), func(msg *message.Message) ([]*message.Message, error) {
				b.untilItWaits(t, &wg, func() { late(deliver(keyed(id, id))) })
				return b.effect(t)(msg)
			}))
			wg.Wait()
		}
		b.wantStates(t, "")
		if held := one[int](t, b.db, `SELECT count(*) FROM seambus_held`); held != 0 || b.effects(t) != 2 {
			t.Errorf("%d keys are held and %d events applied, want 0 and 2", held, b.effects(t))
		}
	})
}

// The claim begins after the delay has looked for the id, and before it commits.
func TestDelayThatIsOvertakenByAClaimDoesNotStopTheKey(t *testing.T) {
	t.Parallel()
	db := dialecttest.MySQL(t).Migrated(t, dialect.SetInbox)
	mustExec(t, db, `CREATE TABLE effects (id VARCHAR(255) NOT NULL)`)
	mustExec(t, db, `CREATE TRIGGER slow BEFORE UPDATE ON seambus_parked FOR EACH ROW DO GET_LOCK(database(), 600), RELEASE_LOCK(database())`)
	in, err := inbox.New(db)
	conn, connErr := db.Conn(t.Context())
	if err != nil || connErr != nil {
		t.Fatal(err, connErr)
	}
	defer conn.Close()
	b := &bundle{db: db, in: in}
	noError(t, conn.QueryRowContext(t.Context(), `SELECT GET_LOCK(database(), 0)`).Scan(new(int)))
	var wg sync.WaitGroup
	wg.Go(func() {
		_, err := in.Delay(deliver(keyed("e1", "k")), time.Hour)
		noError(t, err)
	})
	b.await(t, 1, `SELECT count(*) FROM information_schema.processlist WHERE db = database() AND state = 'User lock'`)
	noError(t, b.handle(deliver(keyed("e1", "k")), b.effect(t)))
	noError(t, conn.QueryRowContext(t.Context(), `SELECT RELEASE_LOCK(database())`).Scan(new(int)))
	wg.Wait()
	noError(t, b.handle(deliver(keyed("e2", "k")), b.effect(t)))
	if b.wantStates(t, ""); b.effects(t) != 2 {
		t.Errorf("%d events are applied, want both", b.effects(t))
	}
}

func TestTryNowEndsTheDelayOfACopyOfAHandledEvent(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		noError(t, b.handle(deliver(keyed("other", "k")), b.effect(t)))
		_, err := b.in.Delay(deliver(keyed("e1", "k")), time.Hour)
		noError(t, err)
		mustExec(t, b.db, `UPDATE seambus_inbox SET event_id = 'e1'`)
		if out, err := b.in.TryNow(t.Context(), fixed); err != nil || out.Done != 1 {
			t.Fatalf("%+v, %v", out, err)
		}
		b.replaying(t, b.effect(t))
		if b.await(t, 0, `SELECT count(*) FROM seambus_held`); b.effects(t) != 1 {
			t.Error("the copy was applied")
		}
	})
}

// The statement of the claim begins before the letter is written, and ends after its commit.
func TestClaimThatWaitsForADeadLetterSeesIt(t *testing.T) {
	atEachLevel(t, eachServerClaim, func(t *testing.T, b *bundle) {
		for _, e := range []event.Envelope{keyed("key", "a"), keyed("no key", ""), versioned("version", "b", 1), keyed("batch", "c")} {
			var wg sync.WaitGroup
			noError(t, b.in.PutUntil(t.Context(), dead(e, time.Now()), func() {
				b.untilItWaits(t, &wg, func() {
					if e.ID != "batch" {
						noError(t, b.handle(deliver(e), b.effect(t)))
					} else if err := b.inBatch(t, e, keyed("other", "d")); err != nil && !strings.Contains(err.Error(), "another transaction is handling") {
						t.Error(err)
					}
				})
			}))
			wg.Wait()
			if one[int](t, b.db, `SELECT count(*) FROM effects WHERE id = '`+e.ID+`'`) != 0 {
				t.Errorf("%s: the event is a dead letter and was applied", e.ID)
			}
		}
	})
}

func TestLateCopiesChangeNoState(t *testing.T) {
	atEachLevel(t, dialecttest.Each, func(t *testing.T, b *bundle) {
		events := []event.Envelope{versioned("dead", "a", 1), keyed("redriven", ""), keyed("erased", "c"), keyed("twice", "d")}
		elsewhere := dead(events[3], time.Now())
		elsewhere.Topic = "payments"
		put(t, b.in, elsewhere)
		for _, e := range events {
			put(t, b.in, dead(e, time.Now()))
		}
		b.redriveOne(t, "redriven", false)
		_, err := b.in.Discard(t.Context(), inbox.Order{Filter: inbox.Filter{ID: "erased"}, Erase: true, By: "ada", Why: "private"})
		noError(t, err)
		mustExec(t, b.db, `DELETE FROM seambus_inbox`) // ids are kept for a shorter time than letters
		mustExec(t, b.db, `DELETE FROM seambus_parked WHERE topic = 'payments'`)

		for _, e := range events {
			noError(t, b.handle(deliver(e), func(*message.Message) ([]*message.Message, error) { return nil, errBoom }))
			noError(t, b.inBatch(t, e, keyed("beside "+e.ID, "z")))
			_, err := b.in.Delay(deliver(e), 0)
			noError(t, err)
			b.giveUp(t, deliver(e))
		}
		b.wantStates(t, "dead dead, redriven ready, erased discarded, twice dead")
		if p := parked(t, b.in, inbox.Filter{ID: "erased"})[0]; len(p.Message.Metadata)+len(p.Reason) != 0 {
			t.Errorf("the erased letter has contents again: %+v", p)
		}
		if b.effects(t) != len(events) || b.ids(t) != len(events) {
			t.Errorf("%d effects and %d ids, want only those of the %d other events", b.effects(t), b.ids(t), len(events))
		}

		_, err = b.in.Forget(t.Context(), inbox.ForgetRequest{Group: group, Key: "c", By: "ada", Why: "needed after all"})
		noError(t, err)
		noError(t, b.inBatch(t, events[2], events[2]))
		b.replaying(t, b.effect(t))
		b.await(t, 1, `SELECT count(*) FROM effects WHERE id = 'redriven'`)
		if n := b.effects(t) - len(events); n != 2 {
			t.Errorf("%d further effects, want those of the forgotten and the redriven event", n)
		}
	})
}

func TestRunningHandlerDoesNotDelayTheLetterOfAnotherKey(t *testing.T) {
	atEachLevel(t, dialecttest.EachServer, func(t *testing.T, b *bundle) {
		noError(t, b.handle(deliver(keyed(t.Name()+" 1", "a")), func(*message.Message) ([]*message.Message, error) {
			b.hold(t, keyed(t.Name()+" 2", "b"))
			return nil, nil
		}))
		noError(t, b.handle(deliver(keyed("behind", "b")), b.effect(t)))
		wantStats(t, b.in, inbox.Stats{Handled: 1, Held: 1})
	})
}

// replayByHand returns the messages of a replay.
func (b *bundle) replayByHand(ctx context.Context, t *testing.T) <-chan *message.Message {
	t.Helper()
	sub, err := b.in.Replay(transport.SubscriberConfig{Group: group})
	noError(t, err)
	messages, err := sub.Subscribe(ctx, "orders")
	noError(t, err)
	t.Cleanup(func() { noError(t, sub.Close()) })
	return messages
}

func TestRedriveDuringAReplayStartsNoSecondOne(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		b.in.SetReplayLease(time.Hour) // it must not expire
		b.hold(t, keyed("e1", "k"))
		b.redriveOne(t, "e1", false)
		messages := b.replayByHand(t.Context(), t)
		first := <-messages
		b.giveUp(t, first)
		b.redriveOne(t, "e1", false)
		if due, err := b.in.DueKeys(t.Context(), group, "orders"); err != nil || len(due) != 0 {
			t.Errorf("another process may replay %q, %v", due, err)
		}
		first.Ack()
		second := <-messages
		noError(t, b.handle(second, b.effect(t)))
		second.Ack()
		b.await(t, 0, `SELECT count(*) FROM seambus_held`)
		wantStats(t, b.in, inbox.Stats{Handled: 1})
	})
}

func TestLateLetterOfAnOldReplayDoesNotUndoARedrive(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		b.hold(t, keyed("e1", "k"))
		b.redriveOne(t, "e1", false)
		old := <-b.replayByHand(t.Context(), t)
		b.hold(t, keyed("e1", "k")) // as a process that has taken over the key
		b.redriveOne(t, "e1", false)
		if got := b.giveUp(t, old); got != consume.Duplicate {
			t.Errorf("the outcome is %q, want a duplicate", got)
		}
		noError(t, b.handle(old, b.effect(t)))
		b.wantStates(t, "e1 ready")
		if b.ids(t) != 0 {
			t.Error("the old replay has stored the id")
		}
	})
}

// A message with a contract break becomes a dead letter without waiting for its key.
func TestLetterDoesNotHoldEarlierEventsOfItsKey(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		b.hold(t, keyed("e1", "k"))
		b.redriveOne(t, "e1", false)
		b.hold(t, keyed("e2", "k"))
		b.replaying(t, b.effect(t))
		b.await(t, 1, `SELECT count(*) FROM seambus_held WHERE state = 'held'`)
		b.wantStates(t, "e2 dead")
	})
}

func TestKeyThatIsHeldWithoutADeadLetterIsReplayed(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		b.hold(t, keyed("e1", "k"))
		b.redriveOne(t, "e1", false)
		mustExec(t, b.db, `UPDATE seambus_held SET state = 'held'`)
		b.replaying(t, b.effect(t))
		b.await(t, 0, `SELECT count(*) FROM seambus_held`)
		wantStats(t, b.in, inbox.Stats{Handled: 1})
	})
}

func TestLetterHasTheTypeFromItsDecoder(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		msg := message.NewMessage("e1", []byte("{}"))
		event.Attach(msg, func(*message.Message) (*event.Envelope, error) {
			return &event.Envelope{ID: "e1", Source: "legacy", Type: "thing.changed"}, nil
		})
		for _, id := range []string{"e1", "e10"} {
			noError(t, b.in.Put(msg.Context(), &event.DeadLetter{Message: message.NewMessage(id, nil), Group: group, ID: id, Source: "legacy"}))
		}
		if got := parked(t, b.in, inbox.Filter{Type: "thing.changed"}); len(got) != 1 || got[0].ID != "e1" {
			t.Errorf("got %+v, want the letter e1", got)
		}
	})
}

func TestFailingReplayIsInTheLogOfTheBus(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, text := newBundle(t, 1), new(await.Buffer)
		mustExec(t, b.db, `DROP TABLE seambus_held`)
		b.in.LendLogger(slog.New(slog.NewTextHandler(text, nil)))
		b.replayByHand(t.Context(), t)
		synctest.Wait()
		if got := fmt.Sprint(text); !strings.Contains(got, "replay of parked events failed") {
			t.Errorf("the log is %q", got)
		}
	})
}
