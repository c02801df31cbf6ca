package verify_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/fate"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/ops/trail"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/verifytest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/verify"
)

// recordAgain records events like a producer whose restore has lost them an hour after they were handled.
func recordAgain(s *verifytest.Scene, ids string) {
	s.Helper()
	s.Exec(`DELETE FROM seambus_outbox WHERE seq > 0 {all}`)
	s.Exec(`UPDATE seambus_inbox SET handled_at = {ago $1} WHERE seq > 0 {all}`, time.Hour.Microseconds())
	s.Publish(ids)
}

func wantTrace(s *verifytest.Scene, id string, want fate.State, others ...*outbox.Operator) {
	s.Helper()
	op, err := s.Outbox.Operator()
	s.Must(err)
	found, err := trail.ByID(s.Context(), []fleet.Service{fleet.Of("all", s.Inbox, append(others, op)...)}, id, trail.Scope{})
	s.Must(err)
	if got := found.Events[0].Answers; len(got) != 1 || got[0].State != want {
		s.Fatalf("trace of %s: %+v, want %s", id, got, want)
	}
}

func applyStale(s *verifytest.Scene) {
	s.Helper()
	_, err := s.Inbox.Redrive(s.Context(), inbox.Order{Stale: true, By: "ada", Why: "test"})
	s.Must(err)
}

func TestAnEventWithAReusedIDIsMissingAndCanBeAppliedOnce(t *testing.T) {
	onEachDatabase(t, func(s *verifytest.Scene) {
		s.Start()
		s.Publish("a1 a2 b1 _1")
		s.Applied("a1 a2 b1 _1")
		recordAgain(s, "a1 a2 b1 _1")
		s.Want("complete Applied=4")
		wantTrace(s, "a1", fate.Applied)

		s.Exec(`UPDATE seambus_outbox SET payload = $1 WHERE event_id = 'a1' {all}`, []byte(`{"ID":"a1","Customer":"new"}`))
		wantTrace(s, "a1", fate.Missing)
		s.Repair(verify.Order{DryRun: true}, "missing Applied=3 Missing=1 Repaired=1 Reused=1 a1")
		s.Repair(verifytest.Signed, "missing Applied=3 Missing=1 Repaired=1 Reused=1 a1")
		s.Repair(verifytest.Signed, "complete Applied=3 Stale=1")
		applyStale(s)
		s.Applied("a1 a2 a1 b1 _1")
		s.Repair(outOfOrder, "complete Applied=4")
	})
}

func TestAnIDWithoutAChecksumThatIsRecordedAgainIsUnknown(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		s.Start()
		s.Publish("a1")
		s.Applied("a1")
		s.Exec(`UPDATE seambus_inbox SET checksum = 0`)
		recordAgain(s, "a1")
		s.Want("unknown Unknown=1", "recorded after the group had handled its ID")
		wantTrace(s, "a1", fate.Unknown)
		s.Repair(verifytest.Signed, "unknown Unknown=1")
		s.Repair(outOfOrder, "unknown Unknown=1 Repaired=1")
		applyStale(s)
		s.Applied("a1 a1")
		s.Want("complete Applied=1")
	})
}

func TestABatchStoresChecksumsAndAnErasureRemovesThem(t *testing.T) {
	onEachDatabase(t, func(s *verifytest.Scene) {
		var batch []*message.Message
		for _, id := range []string{"a1", "b1"} {
			msg := (&event.Envelope{ID: id, Source: "shop", Type: "changed", PartitionKey: id[:1], Data: []byte(id)}).Message()
			msg.SetContext(transport.WithDelivery(s.Context(), &transport.Delivery{Topic: "orders", Group: "billing"}))
			batch = append(batch, msg)
		}
		s.Must(s.Inbox.Batch(s.Context(), "billing", batch, func(context.Context, []*message.Message) error { return nil }))
		_, err := s.Inbox.Erase(s.Context(), inbox.EraseRequest{Group: "billing", Topic: "orders", Source: "shop", ID: "a1", Key: "a", By: "ada", Why: "test"})
		s.Must(err)
		s.Await(`SELECT checksum FROM seambus_inbox ORDER BY event_id`, fmt.Sprint(0, inboxstore.Checksum(batch[1])))
	})
}

// setRow changes the row of an event in the outbox of the shop.
func setRow(s *verifytest.Scene, id, set string, args ...any) {
	s.Helper()
	s.Exec(`UPDATE seambus_outbox SET `+set+` WHERE event_id = '`+id+`' {all}`, args...)
}

func TestAFollowUpWithOtherContentIsListedAndNotRepaired(t *testing.T) {
	const id = "01a2b214-150c-7fff-81ec-a538f3c9aaee" // it has the time of its cause
	bubble(t, func(s *verifytest.Scene) {
		s.Start()
		s.Publish(id)
		s.Applied(id)
		recordAgain(s, id)
		s.Want("complete Applied=1")
		setRow(s, id, `payload = $1`, []byte(`{"At":"later"}`))
		s.Repair(outOfOrder, "complete Applied=1 Changed=1")
		wantTrace(s, id, fate.Applied)
		listed := s.Compare().Groups[0].ChangedEvents
		if len(listed) != 1 || listed[0].Dropped.Place != "the outbox of shop" || !listed[0].Applied.At.Before(listed[0].Dropped.At) {
			s.Fatalf("the list has %+v, want the copy with both origins", listed)
		}
	})
}

// addTwin gives the shop a second outbox with a copy of its rows, changed by set.
func addTwin(s *verifytest.Scene, d dialecttest.Database, set string, args ...any) *outbox.Operator {
	s.Helper()
	db := d.Another(s.T).Migrated(s.T, dialect.SetOutbox)
	box, err := outbox.New(db, s.Broker, outbox.WithSource("shop"), outbox.WithLeaseTTL(time.Hour), outbox.WithLogger(verifytest.Quiet))
	s.Must(err)
	s.Must(box.InTx(s.Context(), func(tx *sql.Tx) error {
		return box.Record(s.Context(), tx, verifytest.Orders, verifytest.Changed{ID: "a1"})
	}))
	_, err = s.Runner.Exec(s.Context(), db, `UPDATE seambus_outbox SET state = 3, published_at = {now}, `+set+` WHERE seq > 0 {all}`, args...)
	s.Must(err)
	s.Services[1].Outboxes = append(s.Services[1].Outboxes, verify.Outbox{DB: db, Name: "us"})
	op, err := box.Operator()
	s.Must(err)
	return op
}

// Both rows are older than the group's record, as those of one schedule on two outboxes are.
func TestTwoEventsUnderOneIDAreNotBothApplied(t *testing.T) {
	t.Parallel()
	for name, set := range map[string]string{"other key": `partition_key = 'b'`, "different content": `payload = '{"ID":"a1" }'`} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
				s := verifytest.NewScene(t, d, onSQL)
				s.Start()
				twin := addTwin(s, d, set)
				s.Publish("a1")
				s.Applied("a1")
				wantTrace(s, "a1", fate.Missing, twin)
				s.Repair(verifytest.Signed, "missing Applied=1 Missing=1 Repaired=1 Reused=1 a1")
				s.Repair(verifytest.Signed, "complete Stale=2")
				applyStale(s)
				s.Applied("a1 a1")
				s.Repair(outOfOrder, "complete Applied=2")
				wantTrace(s, "a1", fate.Applied, twin)
			})
		})
	}
}

func TestEventsOfOneScheduleOnTwoOutboxesAreCompleteOnlyIfEqual(t *testing.T) {
	t.Parallel()
	id := event.DeriveID("schedule")
	d := dialecttest.SQLite(t)
	s := verifytest.NewScene(t, d, onSQL)
	s.Start()
	addTwin(s, d, `event_id = $1, partition_key = $2, payload = $3`, id, id[:1], []byte(`{"ID":"`+id+`"}`))
	s.Publish(id)
	s.Applied(id)
	s.Want("complete Applied=2")
	setRow(s, id, `payload = $1`, []byte(`{"Region":"us"}`))
	s.Want("missing Applied=1 Missing=1 Reused=1 " + id)
	s.Exec(`UPDATE seambus_inbox SET checksum = 0`) // as for encrypted events
	s.Want("unknown Unknown=2", "give it another name or key")
}

// repairFollowUps stores the events with reused ids, and applies them. It returns the ids of all
// follow-up events.
func repairFollowUps(s *verifytest.Scene, effects string) []string {
	s.Helper()
	report, err := verify.Repair(s.Context(), s.Services, s.Options, outOfOrder)
	s.Must(err)
	if report.Groups[0].Reused > 0 {
		applyStale(s)
	}
	s.Await(`SELECT count(*) FROM effects`, effects)
	return strings.Fields(s.Column(`SELECT event_id FROM seambus_outbox WHERE topic = 'opened' ORDER BY seq`))
}

func TestEventWithAReusedIDHasItsOwnFollowUpEvents(t *testing.T) {
	id, opened := event.DeriveID("41"), event.NewTopic("opened", verifytest.Viewed{})
	for name, set := range map[string]string{"content": `payload = '{"ID":"` + id + `","Amount":99}'`, "key": `partition_key = 'other'`} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(s *verifytest.Scene) {
				b, err := bus.New(s.Broker, bus.WithInbox(s.Inbox), bus.WithLogger(verifytest.Quiet))
				s.Must(err)
				bus.Handle(b, verifytest.Orders, "billing", func(ctx context.Context, _ verifytest.Changed) error {
					_, err := s.Runner.Exec(ctx, inbox.Tx(ctx), `INSERT INTO effects (id) VALUES ('x')`)
					return errors.Join(err, s.Outbox.Record(ctx, inbox.Tx(ctx), opened, verifytest.Viewed{}))
				}, bus.Ignore[verifytest.Viewed]())
				s.Background(b.Run)
				<-b.Ready()
				s.Publish(id)
				s.Applied("x")
				s.Exec(`CREATE TABLE backup AS SELECT * FROM seambus_inbox`)
				s.Exec(`UPDATE seambus_inbox SET handled_at = {ago $1}`, time.Hour.Microseconds())
				setRow(s, id, set) // as the restored producer records it
				ids := repairFollowUps(s, "2")
				if len(ids) != 2 {
					s.Fatalf("the follow-up events are %q, want one for each event", ids)
				}

				// The consumer is restored to the time after the first event. With another key, the
				// ids stay the same even if it is restored to the time before.
				for _, table := range []string{"seambus_inbox", "seambus_audit", "seambus_versions", "seambus_outbox WHERE topic = 'opened'"} {
					s.Exec(`DELETE FROM ` + table)
				}
				if name == "content" {
					s.Exec(`INSERT INTO seambus_inbox SELECT * FROM backup`)
					s.Exec(`UPDATE seambus_inbox SET handled_at = {ago $1}`, time.Hour.Microseconds())
				}
				if again := repairFollowUps(s, "3"); !slices.Equal(again, ids[1:]) {
					s.Errorf("after the consumer's restore the ids are %q, want %q", again, ids[1:])
				}
			})
		})
	}
}

func TestThreeKeysUnderOneIDAreAppliedOneAfterTheOther(t *testing.T) {
	t.Parallel()
	d := dialecttest.SQLite(t)
	s := verifytest.NewScene(t, d, onSQL)
	s.Start()
	addTwin(s, d, `partition_key = 'b'`)
	addTwin(s, d, `partition_key = 'c'`)
	s.Publish("a1")
	s.Applied("a1")
	s.Repair(verifytest.Signed, "missing Applied=1 Missing=2 Repaired=2 Reused=2 a1 a1")
	s.Want("unknown Stale=2 Unknown=1")
	applyStale(s)
	s.Applied("a1 a1")
	s.Repair(verifytest.Signed, "missing Applied=2 Missing=1 Repaired=1 Reused=1 a1")
	applyStale(s)
	s.Applied("a1 a1 a1")
	s.Want("complete Applied=3")
}

func TestAnEventWhoseIDBelongsToADeadLetterOfAnotherKeyIsUnknown(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		s.Start()
		s.Publish("x1")
		s.Await(`SELECT state FROM seambus_parked`, "dead")
		setRow(s, "x1", `partition_key = 'b'`)
		s.Want("unknown Unknown=1", "an event with the same ID and another key")
	})
}

func TestAKeyThatADecoderHasChangedIsNotAnotherEvent(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		s.Start()
		s.Publish("a1")
		s.Applied("a1")
		s.Stop()
		s.Exec(`UPDATE seambus_inbox SET partition_key = 'decoded'`)
		s.Exec(`UPDATE seambus_retentions SET types = '{"decoder":true}'`)
		s.Want("complete Applied=1")
	})
}

func TestAnEventUnderADerivedIDIsFoundThere(t *testing.T) {
	onEachDatabase(t, func(s *verifytest.Scene) {
		s.Start()
		first := event.Envelope{ID: "a1", Source: "shop", Type: "changed", PartitionKey: "b", Data: []byte(`{"ID":"b1"}`)}
		s.Must(s.Broker.Publisher().Publish("orders", first.Message())) // a restore has removed it from the outbox
		s.Applied("b1")
		s.Publish("a1")
		s.Await(`SELECT state FROM seambus_parked`, "dead")
		s.Repair(outOfOrder, "waiting Dead=1")
		wantTrace(s, "a1", fate.Stored)

		_, err := s.Inbox.Redrive(s.Context(), inbox.Order{By: "ada", Why: "test"})
		s.Must(err)
		s.Applied("a1 b1")
		s.Repair(outOfOrder, "complete Applied=1")
		wantTrace(s, "a1", fate.Applied)
	})
}

func TestRepairReportsTheSecondOfTwoMissingEventsWithOneID(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s := verifytest.NewScene(t, d, onSQL)
		s.Start()
		s.Publish("a1!")
		addTwin(s, d, `partition_key = 'b', payload = $1`, []byte(`{"ID":"b1"}`))
		s.Stop()
		_, err := verify.Repair(s.Context(), s.Services, s.Options, verifytest.Signed)
		if !errors.Is(err, inboxstore.ErrIDTaken) || strings.Contains(err.Error(), "may wait") {
			t.Fatalf("the error is %v, want the conflict of a finished repair", err)
		}
		s.Start()
		s.Applied("a1")
		s.Repair(verifytest.Signed, "missing Applied=1 Missing=1 Repaired=1 Reused=1 a1")
		applyStale(s)
		s.Applied("a1 b1")
	})
}
