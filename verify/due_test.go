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
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/verify"
)

func TestAScheduledEventCountsWhenItIsDue(t *testing.T) {
	bubble(t, func(s *scene) {
		s.start(handleViewed)
		s.publish("a1")
		s.applied("a1")
		db := dialecttest.SQLite(s.T).Migrated(s.T, dialect.SetOutbox)
		s.services = append(s.services, verify.Service{Name: "timer", Outboxes: []verify.Outbox{{DB: db}}})
		idle, err := outbox.New(db, s.broker) // no relay runs
		s.must(err)
		due := time.Now().Add(time.Second)
		s.must(idle.InTx(s.Context(), func(tx *sql.Tx) error { return idle.RecordAt(s.Context(), tx, orders, due, viewed{"v1"}) }))
		s.want("complete Applied=1")
		await.Virtual(2 * time.Second)
		s.want("waiting Applied=1 OnItsWay=1")
		s.options.Until = due
		s.want("complete Applied=1")
	})
}

// A scheduled event does not wait for an open transaction of its key, so the broker gets it first. The
// transaction may still have the lower number. A repair goes by the numbers, and gives each event once.
func TestARepairGivesADueEventAndAConcurrentOneInTheOrderOfTheOutbox(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		s := newScene(t, d, inMemory)
		handle := bus.On(func(ctx context.Context, e viewed) error {
			_, err := s.run.Exec(ctx, inbox.Tx(ctx), `INSERT INTO effects (id) VALUES ($1)`, e.ID)
			return err
		})
		s.start(handle)
		s.must(s.box.InTx(s.Context(), func(open *sql.Tx) error {
			s.must(s.box.Record(s.Context(), open, orders, viewed{"vrecorded"}))
			s.must(s.box.InTx(s.Context(), func(tx *sql.Tx) error {
				return s.box.RecordAt(s.Context(), tx, orders, time.Now(), viewed{"vdue"})
			}))
			s.applied("vdue")
			return nil
		}))
		s.applied("vdue vrecorded")
		s.await(`SELECT event_id FROM seambus_outbox WHERE state = 3 ORDER BY seq`, "vrecorded vdue")
		s.stop()
		s.exec(`DELETE FROM effects WHERE n > 0`)
		s.exec(`DELETE FROM seambus_inbox`)
		s.repair(signed, "missing Missing=2 Repaired=2 vrecorded vdue")
		s.start(handle)
		s.applied("vrecorded vdue")
	})
}
