package sqllog_test

import (
	"database/sql/driver"
	"sync/atomic"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/db/hint"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport/sqllog"
)

func TestIdleProcessDownloadsOnlyChecksumsAndNoticesEachChange(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		plain := d.Migrated(t, dialect.SetLog)
		var rows atomic.Int64
		db := d.Hooked(t, dialecttest.Hooks{Row: func([]driver.Value) { rows.Add(1) }})
		hint.TurnOff(db)
		tr := openQuiet(t, db, sqllog.WithLease(time.Hour), sqllog.WithPoll(time.Hour), sqllog.WithPartitions(4))
		subscribe(t, tr, "orders", "billing")
		await.That(t, "the member has its partitions", func() bool { return tr.Owned() == 4 })
		tr.Freeze()
		round := func() (renewed, news bool) {
			news, err := tr.Poll()
			check(t, err)
			return len(tr.RenewTogether(0)) == 1, news
		}
		becomeIdle := func() {
			await.That(t, "a round reads one row for each of its three queries", func() bool {
				rows.Store(0)
				renewed, news := round()
				return renewed && !news && rows.Load() == 3
			})
		}
		for _, c := range []struct{ change, undo string }{
			{`UPDATE seambus_log_positions SET token = token + 1 WHERE part = 2`, `UPDATE seambus_log_positions SET token = token - 1 WHERE part = 2`},
			{`INSERT INTO seambus_log_members SELECT topic, grp, 'other', expires_at FROM seambus_log_members`, `DELETE FROM seambus_log_members WHERE member = 'other'`},
		} {
			becomeIdle()
			d.Exec(t, plain, c.change)
			if renewed, _ := round(); renewed {
				t.Errorf("the renewer has missed %s", c.change)
			}
			d.Exec(t, plain, c.undo)
		}
		becomeIdle()
		d.Exec(t, plain, `UPDATE seambus_log_groups SET changes = changes + 1`)
		if _, news := round(); !news {
			t.Error("the poll has missed a change of the group")
		}
	})
}
