package verify_test

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/verifytest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/verify"
)

func TestAScheduledEventCountsWhenItIsDue(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		s.Start(handleViewed)
		s.Publish("a1")
		s.Applied("a1")
		db := dialecttest.SQLite(s.T).Migrated(s.T, dialect.SetOutbox)
		s.Services = append(s.Services, verify.Service{Name: "timer", Outboxes: []verify.Outbox{{DB: db}}})
		idle, err := outbox.New(db, s.Broker) // no relay runs
		s.Must(err)
		due := time.Now().Add(time.Second)
		s.Must(idle.InTx(s.Context(), func(tx *sql.Tx) error {
			return idle.RecordAt(s.Context(), tx, verifytest.Orders, due, verifytest.Viewed{ID: "v1"})
		}))
		s.Want("complete Applied=1")
		await.Virtual(2 * time.Second)
		s.Want("waiting Applied=1 OnItsWay=1")
		s.Options.Until = due
		s.Want("complete Applied=1")
	})
}

// A scheduled event does not wait for an open transaction of its key, so the broker gets it first. A
// repair keeps that order, and gives each event once.
func TestARepairGivesADueEventAndAConcurrentOneInThePublishedOrder(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		s := verifytest.NewScene(t, d, inMemory)
		handle := bus.On(func(ctx context.Context, e verifytest.Viewed) error {
			_, err := s.Runner.Exec(ctx, inbox.Tx(ctx), `INSERT INTO effects (id) VALUES ($1)`, e.ID)
			return err
		})
		s.Start(handle)
		s.Must(s.Outbox.InTx(s.Context(), func(open *sql.Tx) error {
			s.Must(s.Outbox.Record(s.Context(), open, verifytest.Orders, verifytest.Viewed{ID: "vrecorded"}))
			s.Must(s.Outbox.InTx(s.Context(), func(tx *sql.Tx) error {
				return s.Outbox.RecordAt(s.Context(), tx, verifytest.Orders, time.Now(), verifytest.Viewed{ID: "vdue"})
			}))
			s.Applied("vdue")
			return nil
		}))
		s.Applied("vdue vrecorded")
		s.Await(`SELECT event_id FROM seambus_outbox WHERE state = 3 ORDER BY seq`, "vdue vrecorded")
		s.Stop()
		s.Exec(`DELETE FROM effects WHERE n > 0`)
		s.Exec(`DELETE FROM seambus_inbox`)
		s.Repair(verifytest.Signed, "missing Missing=2 Repaired=2 vdue vrecorded")
		s.Start(handle)
		s.Applied("vdue vrecorded")
	})
}
