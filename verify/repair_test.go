package verify_test

import (
	"context"
	"errors"
	"iter"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/storetest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/verify"
)

var outOfOrder = verify.Order{By: "ada", Why: "test", OutOfOrder: true}

func onEachDatabase(t *testing.T, fn func(*scene)) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) { fn(newScene(t, d, inMemory)) })
}

func TestARepairLeavesOutWhatASnapshotContains(t *testing.T) {
	onEachDatabase(t, func(s *scene) {
		s.start()
		s.publish("a1 a2! a3! a4!")
		s.applied("a1")
		s.stop()
		s.exec(`INSERT INTO seambus_past_keys (grp, topic, partition_key, source, stale_before, version) VALUES ('billing', 'orders', 'a', '', 0, '00000000000000000003')`)
		s.repair(outOfOrder, "missing Applied=1 Stale=2 Missing=1 Repaired=1 a4")
		s.start()
		s.applied("a1 a4")
		s.want("complete Applied=2 Stale=2")
	})
}

func TestALateCopyDoesNotMoveTheBeginningOfABackfilledGroup(t *testing.T) {
	onEachDatabase(t, func(s *scene) {
		s.publish("a1! b1!") // the group has no queue yet
		s.start()
		s.publish("c1")
		s.applied("c1")
		s.exec(`INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, handled_at)
SELECT 'billing', source, event_id, topic, partition_key, {now} FROM seambus_outbox WHERE event_id = 'a1'`)
		s.want("missing Applied=2 Missing=1 b1") // the group may have read a log from its start

		nothing := func(context.Context, string, func(*message.Message, string) error) error { return nil }
		_, err := s.in.Backfill(s.Context(), inbox.Backfill{Group: "billing", Topic: "orders", History: nothing, OutOfOrder: true})
		s.must(err)
		s.want("unknown Applied=2 Unknown=1", "before the group began")
		s.publish("d1!")
		s.repair(signed, "missing Applied=2 Missing=1 Unknown=1 Repaired=1 d1")
	})
}

func TestAnErasedEventStillShowsSinceWhenAGroupWasServed(t *testing.T) {
	onEachDatabase(t, func(s *scene) {
		s.publish("a1! b1!") // the group has no queue yet
		s.start()
		s.exec(`INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, handled_at)
SELECT 'billing', source, event_id, topic, partition_key, {now} FROM seambus_outbox WHERE event_id = 'a1'`)
		eraser, err := outboxstore.OpenEraser(s.Context(), s.db, "seambus_")
		s.must(err)
		s.must(eraser.Erase(s.Context(), &outboxstore.Erasure{Topic: "orders", ID: "a1", Key: "a", By: "ada", Why: "test"}))
		s.want("missing Applied=1 Missing=1 b1")
		s.exec(`UPDATE seambus_inbox SET stale = 1 WHERE event_id = 'a1' {all}`)
		s.want("missing Stale=1 Missing=1 b1")
	})
}

func TestAnEventThatWasMarkedLateIsNotMissingInAGroupThatBeganMeanwhile(t *testing.T) {
	onEachDatabase(t, func(s *scene) {
		s.publish("a1!") // the group has no queue yet
		s.start()
		s.publish("a2")
		s.applied("a2")
		s.exec(`UPDATE seambus_outbox SET published_at = {now} WHERE event_id = 'a1' {all}`)
		s.publish("a3!")
		s.repair(signed, "missing Applied=1 Missing=1 Unknown=1 Repaired=1 a3")
	})
}

func TestForgettingNothingDoesNotPreventARepair(t *testing.T) {
	onEachDatabase(t, func(s *scene) {
		s.start()
		s.publish("a1 b1!")
		s.applied("a1")
		for _, key := range []string{"a", "b"} {
			_, err := s.in.Forget(s.Context(), inbox.ForgetRequest{Group: "billing", Key: key, By: "ada", Why: "test"})
			s.must(err)
		}
		s.repair(signed, "missing Missing=1 Unknown=1 Repaired=1 b1")
	})
}

// a1 and b1 wait on the broker. a1 must come before the missing a2, and b1 must become stale.
func TestARepairKeepsTheOrderOfEventsOnTheirWay(t *testing.T) {
	t.Parallel()
	s := newScene(t, dialecttest.SQLite(t), onSQL)
	s.start()
	s.publish("b2")
	s.caughtUp()
	s.stop()
	s.publish("a1 b1")
	s.exec(`UPDATE seambus_outbox SET published_at = published_at - $1`, time.Hour.Microseconds())
	s.publish("a2! b3!")
	s.exec(`UPDATE seambus_retentions SET began_at = 1`)
	s.options.Since = time.Now().Add(-time.Hour / 2)
	s.repair(verify.Order{DryRun: true}, "missing Missing=2 Repaired=1 Refused=1 a2 b3")
	s.options.Since = time.Time{}
	s.repair(outOfOrder, "missing Applied=1 OnItsWay=2 Missing=2 Repaired=2 a2 b3")
	s.start()
	s.caughtUp()
	s.applied("a1 a2 b2 b3")
}

// Live events wait only when the repair has begun. These events have no version, so the inbox would
// apply aB after aC.
func TestAnEventThatIsOvertakenJustBeforeTheRepairIsRefused(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s := newScene(t, d, inMemory)
		s.start()
		s.publish("aA aB! bA!")
		s.applied("aA")
		s.services[0].Inbox = storetest.BeforeBegin(t, d, "FROM seambus_backfills", func() {
			s.publish("aC")
			s.applied("aA aC")
		})
		s.repair(signed, "missing Applied=1 Missing=2 Repaired=1 Refused=1 aB bA")
		s.await(`SELECT event_id FROM seambus_audit WHERE action = 'repair'`, "bA")
	})
}

// The snapshot a02 has version 2. The live a2 is parked behind it when the repairs begin.
func TestARepairKeepsTheLimitsOfAnEarlierBackfill(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s := newScene(t, d, inMemory)
		s.start()
		history := inbox.HistoryOf(orders, "shop", func(context.Context, string) iter.Seq2[event.Event, error] {
			s.publish("a2 a3")
			s.await(`SELECT count(*) FROM seambus_parked`, "2")
			s.stop()
			return func(yield func(event.Event, error) bool) { yield(changed{"a02"}, nil) }
		})
		_, err := s.in.Backfill(t.Context(), inbox.Backfill{Group: "billing", Topic: "orders", History: history})
		s.must(err)
		for _, id := range []string{"b1!", "b2!"} {
			s.publish(id)
			_, err := verify.Repair(t.Context(), s.services, s.options, signed)
			s.must(err)
		}
		s.start()
		s.applied("a02 a3 b1 b2")
		s.want("complete Applied=3 Stale=1")
	})
}

func TestAnUnreadableEventIsNotMissing(t *testing.T) {
	onEachDatabase(t, func(s *scene) {
		var unreadable atomic.Pointer[message.Message]
		s.start(handleViewed, bus.WithDecoder(func(msg *message.Message) (*event.Envelope, error) {
			if msg.UUID == "b1" {
				unreadable.Store(msg.Copy())
				delete(msg.Metadata, event.MetaType)
				return nil, errors.New("unreadable")
			}
			return event.FromMessage(msg)
		}))
		s.publish("a1 b1")
		s.applied("a1")
		s.await(`SELECT event_id FROM seambus_parked WHERE source = ''`, "b1")
		s.want("waiting Applied=1 Dead=1")
		_, err := s.in.Discard(s.Context(), inbox.Order{All: true, By: "ada", Why: "test"})
		s.must(err)
		s.exec(`DELETE FROM seambus_parked {all}`) // as by the retention
		s.want("complete Applied=1 Stale=1")
		s.services[0].Transport = showing{s.broker, unreadable.Load()}
		s.want("complete Applied=1 Stale=1")
	})
}

func TestTheUnreadableLetterOfAnotherSourceHidesNoEvent(t *testing.T) {
	onEachDatabase(t, func(s *scene) {
		refuse := func(source string) {
			msg := (&event.Envelope{ID: "b1", Source: source, Type: "changed", PartitionKey: "b"}).Message()
			s.must(s.in.Put(s.Context(), &event.DeadLetter{Message: msg, Topic: "orders", Group: "billing", ID: "b1", Key: "b"}))
		}
		s.start()
		s.publish("a1 b1!")
		s.applied("a1")
		s.services[0].Transport = showing{s.broker, message.NewMessage("another", nil)}
		refuse("other")
		s.want("missing Applied=1 Missing=1 b1")
		refuse(s.column(`SELECT source FROM seambus_outbox WHERE event_id = 'b1'`))
		_, err := s.in.Discard(s.Context(), inbox.Order{Filter: inbox.Filter{ID: "b1"}, By: "ada", Why: "test", Erase: true})
		s.must(err)
		s.want("waiting Applied=1 Dead=1")
	})
}

// showing is a broker that still has a copy of a message.
type showing struct {
	transport.Transport
	msg *message.Message
}

func (b showing) Peek(_ context.Context, _, _ string, see func(*message.Message)) error {
	see(b.msg)
	return nil
}

// A handler that was running when the repair began may delay its event, or give it up.
func TestAnEventThatFailsDuringARepairKeepsItsPlace(t *testing.T) {
	t.Parallel()
	for state, want := range map[string]string{"'ready'": "a1 a2 a3 b1", "'dead', holds = 1": "b1"} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
				s := newScene(t, d, inMemory)
				s.start()
				s.publish("b1")
				s.applied("b1")
				interrupted := errors.New("interrupted")
				history := func(context.Context, string, func(*message.Message, string) error) error { return interrupted }
				if err := s.in.Repair(t.Context(), "billing", "orders", history, signed.By, signed.Why); !errors.Is(err, interrupted) {
					t.Fatal(err)
				}
				s.publish("a1 a2! a3")
				s.await(`SELECT event_id FROM seambus_parked ORDER BY seq`, "a1 a3")
				s.stop()
				s.exec(`UPDATE seambus_parked SET state = ` + state + ` WHERE event_id = 'a1' {all}`)

				_, err := verify.Repair(t.Context(), s.services, s.options, signed)
				s.must(err)
				if got := s.column(`SELECT event_id FROM seambus_parked ORDER BY seq`); got != "a1 a2 a3" {
					t.Fatalf("the inbox has %s, want a1 a2 a3", got)
				}
				s.start()
				s.applied(want)
			})
		})
	}
}
