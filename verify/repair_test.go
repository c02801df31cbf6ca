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
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/storetest"
	"github.com/seambus/seambus/internal/testkit/verifytest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/verify"
)

var outOfOrder = verify.Order{By: "ada", Why: "test", OutOfOrder: true}

func onEachDatabase(t *testing.T, fn func(*verifytest.Scene)) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) { fn(verifytest.NewScene(t, d, inMemory)) })
}

func TestARepairLeavesOutWhatASnapshotContains(t *testing.T) {
	onEachDatabase(t, func(s *verifytest.Scene) {
		s.Start()
		s.Publish("a1 a2! a3! a4!")
		s.Applied("a1")
		s.Stop()
		s.Exec(`INSERT INTO seambus_past_keys (grp, topic, partition_key, source, stale_before, version) VALUES ('billing', 'orders', 'a', '', 0, '00000000000000000003')`)
		s.Repair(outOfOrder, "missing Applied=1 Stale=2 Missing=1 Repaired=1 a4")
		s.Start()
		s.Applied("a1 a4")
		s.Want("complete Applied=2 Stale=2")
	})
}

func TestALateCopyDoesNotMoveTheBeginningOfABackfilledGroup(t *testing.T) {
	onEachDatabase(t, func(s *verifytest.Scene) {
		s.Publish("a1! b1!") // the group has no queue yet
		s.Start()
		s.Publish("c1")
		s.Applied("c1")
		s.Exec(`INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, handled_at)
SELECT 'billing', source, event_id, topic, partition_key, {now} FROM seambus_outbox WHERE event_id = 'a1'`)
		s.Want("missing Applied=2 Missing=1 b1") // the group may have read a log from its start

		nothing := func(context.Context, string, func(*message.Message, string) error) error { return nil }
		_, err := s.Inbox.Backfill(s.Context(), inbox.Backfill{Group: "billing", Topic: "orders", History: nothing, OutOfOrder: true})
		s.Must(err)
		s.Want("unknown Applied=2 Unknown=1", "before the group began")
		s.Publish("d1!")
		s.Repair(verifytest.Signed, "missing Applied=2 Missing=1 Unknown=1 Repaired=1 d1")
	})
}

func TestAnErasedEventStillShowsSinceWhenAGroupWasServed(t *testing.T) {
	onEachDatabase(t, func(s *verifytest.Scene) {
		s.Publish("a1! b1!") // the group has no queue yet
		s.Start()
		s.Exec(`INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, handled_at)
SELECT 'billing', source, event_id, topic, partition_key, {now} FROM seambus_outbox WHERE event_id = 'a1'`)
		eraser, err := outboxstore.OpenEraser(s.Context(), s.DB, "seambus_")
		s.Must(err)
		s.Must(eraser.Erase(s.Context(), &outboxstore.Erasure{Topic: "orders", ID: "a1", Key: "a", By: "ada", Why: "test"}))
		s.Want("missing Applied=1 Missing=1 b1")
		s.Exec(`UPDATE seambus_inbox SET stale = 1 WHERE event_id = 'a1' {all}`)
		s.Want("missing Discarded=1 Missing=1 b1")
	})
}

func TestAnEventThatWasMarkedLateIsNotMissingInAGroupThatBeganMeanwhile(t *testing.T) {
	onEachDatabase(t, func(s *verifytest.Scene) {
		s.Publish("a1!") // the group has no queue yet
		s.Start()
		s.Publish("a2")
		s.Applied("a2")
		s.Exec(`UPDATE seambus_outbox SET published_at = {now} WHERE event_id = 'a1' {all}`)
		s.Publish("a3!")
		s.Repair(verifytest.Signed, "missing Applied=1 Missing=1 Unknown=1 Repaired=1 a3")
	})
}

func TestForgettingNothingDoesNotPreventARepair(t *testing.T) {
	onEachDatabase(t, func(s *verifytest.Scene) {
		s.Start()
		s.Publish("a1 b1!")
		s.Applied("a1")
		for _, key := range []string{"a", "b"} {
			_, err := s.Inbox.Forget(s.Context(), inbox.ForgetRequest{Group: "billing", Key: key, By: "ada", Why: "test"})
			s.Must(err)
		}
		s.Repair(verifytest.Signed, "missing Missing=1 Unknown=1 Repaired=1 b1")
	})
}

// a1 and b1 wait on the broker. a1 must come before the missing a2, and b1 must become stale.
func TestARepairKeepsTheOrderOfEventsOnTheirWay(t *testing.T) {
	t.Parallel()
	s := verifytest.NewScene(t, dialecttest.SQLite(t), onSQL)
	s.Start()
	s.Publish("b2")
	s.CaughtUp()
	s.Stop()
	s.Publish("a1 b1")
	s.Exec(`UPDATE seambus_outbox SET published_at = published_at - $1`, time.Hour.Microseconds())
	s.Publish("a2! b3!")
	s.Exec(`UPDATE seambus_retentions SET began_at = 1`)
	s.Options.Since = time.Now().Add(-time.Hour / 2)
	s.Repair(verify.Order{DryRun: true}, "missing Missing=2 Repaired=1 Refused=1 a2 b3")
	s.Options.Since = time.Time{}
	s.Repair(outOfOrder, "missing Applied=1 OnItsWay=2 Missing=2 Repaired=2 a2 b3")
	s.Start()
	s.CaughtUp()
	s.Applied("a1 a2 b2 b3")
}

// Live events wait only when the repair has begun. These events have no version, so the inbox would
// apply aB after aC.
func TestAnEventThatIsOvertakenJustBeforeTheRepairIsRefused(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s := verifytest.NewScene(t, d, inMemory)
		s.Start()
		s.Publish("aA aB! bA!")
		s.Applied("aA")
		s.Services[0].Inbox = storetest.BeforeBegin(t, d, "FROM seambus_backfills", func() {
			s.Publish("aC")
			s.Applied("aA aC")
		})
		s.Repair(verifytest.Signed, "missing Applied=1 Missing=2 Repaired=1 Refused=1 aB bA")
		s.Await(`SELECT event_id FROM seambus_audit WHERE action = 'repair'`, "bA")
	})
}

// The snapshot a02 has version 2. The live a2 is parked behind it when the repairs begin.
func TestARepairKeepsTheLimitsOfAnEarlierBackfill(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s := verifytest.NewScene(t, d, inMemory)
		s.Start()
		history := inbox.HistoryOf(verifytest.Orders, "shop", func(context.Context, string) iter.Seq2[event.Event, error] {
			s.Publish("a2 a3")
			s.Await(`SELECT count(*) FROM seambus_parked`, "2")
			s.Stop()
			return func(yield func(event.Event, error) bool) { yield(verifytest.Changed{ID: "a02"}, nil) }
		})
		_, err := s.Inbox.Backfill(t.Context(), inbox.Backfill{Group: "billing", Topic: "orders", History: history})
		s.Must(err)
		for _, id := range []string{"b1!", "b2!"} {
			s.Publish(id)
			_, err := verify.Repair(t.Context(), s.Services, s.Options, verifytest.Signed)
			s.Must(err)
		}
		s.Start()
		s.Applied("a02 a3 b1 b2")
		s.Want("complete Applied=3 Stale=1")
	})
}

func TestAnUnreadableEventIsNotMissing(t *testing.T) {
	onEachDatabase(t, func(s *verifytest.Scene) {
		var unreadable atomic.Pointer[message.Message]
		s.Start(handleViewed, bus.WithDecoder(func(msg *message.Message) (*event.Envelope, error) {
			if msg.UUID == "b1" {
				unreadable.Store(msg.Copy())
				delete(msg.Metadata, header.Type)
				return nil, errors.New("unreadable")
			}
			return event.FromMessage(msg)
		}))
		s.Publish("a1 b1")
		s.Applied("a1")
		s.Await(`SELECT event_id FROM seambus_parked WHERE source = ''`, "b1")
		s.Want("waiting Applied=1 Dead=1")
		_, err := s.Inbox.Discard(s.Context(), inbox.Order{All: true, By: "ada", Why: "test"})
		s.Must(err)
		s.Exec(`DELETE FROM seambus_parked {all}`) // as by the retention
		s.Want("complete Applied=1 Stale=1")
		s.Services[0].Transport = showing{s.Broker, unreadable.Load()}
		s.Want("complete Applied=1 Stale=1")
	})
}

func TestTheUnreadableLetterOfAnotherSourceHidesNoEvent(t *testing.T) {
	onEachDatabase(t, func(s *verifytest.Scene) {
		refuse := func(source string) {
			msg := (&event.Envelope{ID: "b1", Source: source, Type: "changed", PartitionKey: "b"}).Message()
			s.Must(s.Inbox.Put(s.Context(), &event.DeadLetter{Message: msg, Topic: "orders", Group: "billing", ID: "b1", Key: "b"}))
		}
		s.Start()
		s.Publish("a1 b1!")
		s.Applied("a1")
		s.Services[0].Transport = showing{s.Broker, message.NewMessage("another", nil)}
		refuse("other")
		s.Want("missing Applied=1 Missing=1 b1")
		refuse(s.Column(`SELECT source FROM seambus_outbox WHERE event_id = 'b1'`))
		_, err := s.Inbox.Discard(s.Context(), inbox.Order{Filter: inbox.Filter{ID: "b1"}, By: "ada", Why: "test", Erase: true})
		s.Must(err)
		s.Want("waiting Applied=1 Dead=1")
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
				s := verifytest.NewScene(t, d, inMemory)
				s.Start()
				s.Publish("b1")
				s.Applied("b1")
				interrupted := errors.New("interrupted")
				history := func(context.Context, string, func(*message.Message, string) error) error { return interrupted }
				if err := s.Inbox.Repair(t.Context(), "billing", "orders", history, verifytest.Signed.By, verifytest.Signed.Why); !errors.Is(err, interrupted) {
					t.Fatal(err)
				}
				s.Publish("a1 a2! a3")
				s.Await(`SELECT event_id FROM seambus_parked ORDER BY seq`, "a1 a3")
				s.Stop()
				s.Exec(`UPDATE seambus_parked SET state = ` + state + ` WHERE event_id = 'a1' {all}`)

				_, err := verify.Repair(t.Context(), s.Services, s.Options, verifytest.Signed)
				s.Must(err)
				if got := s.Column(`SELECT event_id FROM seambus_parked ORDER BY seq`); got != "a1 a2 a3" {
					t.Fatalf("the inbox has %s, want a1 a2 a3", got)
				}
				s.Start()
				s.Applied(want)
			})
		})
	}
}
