package sqllog_test

import (
	"testing"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport/sqllog"
)

func TestTopicHasTheLongestRetentionOfItsGroups(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetLog)
		with := func(retention time.Duration, use func(*sqllog.Transport)) {
			tr, err := sqllog.New(t.Context(), db, sqllog.WithRetention(retention), sqllog.WithPartitions(1), sqllog.WithLogger(logger()))
			check(t, err)
			defer func() { check(t, tr.Close()) }()
			use(tr)
		}
		join := func(topic, group string, retention time.Duration) {
			with(retention, func(tr *sqllog.Transport) { subscribe(t, tr, topic, group) })
		}
		sweeps := func(retention time.Duration, want int64) {
			t.Helper()
			with(retention, func(tr *sqllog.Transport) {
				if n, err := tr.Sweep(t.Context()); err != nil || n != want {
					t.Errorf("a service with the retention %v deleted %d messages, %v, want %d", retention, n, err, want)
				}
			})
		}
		join("news", "mail", 0)
		join("orders", "mail", 0)
		join("orders", "billing", time.Hour)
		join("payments", "audit", -1)
		join("stock", "earlier-release", 0)
		with(0, func(tr *sqllog.Transport) {
			for _, topic := range []string{"news", "orders", "payments", "stock"} {
				check(t, tr.Publisher().Publish(topic, newMessage("a", "1"), newMessage("a", "2")))
			}
		})
		for _, text := range []string{
			`UPDATE seambus_log_positions SET position = 2`, `UPDATE seambus_log_groups SET retention = NULL WHERE grp = 'earlier-release'`,
		} {
			_, err := db.ExecContext(t.Context(), text)
			check(t, err)
		}
		sweeps(-1, 1) // news
		sweeps(0, 0)
		join("orders", "billing", 0)
		sweeps(time.Hour, 1)
	})
}
