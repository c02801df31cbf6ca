package verify_test

import (
	"database/sql"
	"testing"
	"time"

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
