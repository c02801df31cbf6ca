package sqllog_test

import (
	"database/sql"
	"fmt"
	"testing"
	"testing/synctest"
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

// keptLog is a log whose topic orders has one group, and keeps messages for an hour.
type keptLog struct {
	t  *testing.T
	d  dialecttest.Database
	db *sql.DB
	tr *sqllog.Transport
}

// newKeptLog fills each partition with rows new messages, which the group has handled.
func newKeptLog(t *testing.T, d dialecttest.Database, partitions, rows int) keptLog {
	t.Helper()
	l := keptLog{t: t, d: d, db: d.Migrated(t, dialect.SetLog)}
	l.db.SetMaxOpenConns(1)
	l.exec(`INSERT INTO seambus_log_groups (topic, grp, seen_at, retention) VALUES ('orders', 'billing', {now}, $1)`, time.Hour.Microseconds())
	l.exec(`INSERT INTO seambus_log_positions (topic, grp, part, position) SELECT 'orders', 'billing', n, ` + fmt.Sprint(rows) + ` FROM ` + dialecttest.Numbers(partitions))
	l.exec(`INSERT INTO seambus_log_partitions SELECT topic, part{sqlite , position}{mysql , position} FROM seambus_log_positions`)
	l.exec(`INSERT INTO seambus_log SELECT 'orders', p.part, n, '', '', '{}', {sqlite zeroblob(500)}{server ''}, {now} FROM seambus_log_positions p, ` + dialecttest.Numbers(rows))
	d.Analyze(t, l.db)
	var err error
	l.tr, err = sqllog.New(t.Context(), l.db, sqllog.WithLogger(logger()))
	check(t, err)
	t.Cleanup(func() { check(t, l.tr.Close()) })
	return l
}

func (l keptLog) exec(text string, args ...any) {
	l.t.Helper()
	l.d.Exec(l.t, l.db, text, args...)
}

// age sets the age of the messages that match a condition.
func (l keptLog) age(age time.Duration, condition string) {
	l.t.Helper()
	l.exec(`UPDATE seambus_log SET published_at = {ago $1} WHERE `+condition, age.Microseconds())
}

func (l keptLog) sweeps(want int64) {
	l.t.Helper()
	if n, err := l.tr.Sweep(l.t.Context()); err != nil || n != want {
		l.t.Fatalf("deleted %d messages, %v, want %d", n, err, want)
	}
}

func TestSweepReadsOnlyWhatIsDue(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		const partitions = 4
		young := map[dialect.Name]int64{dialect.Postgres: 4, dialect.MySQL: 10, dialect.SQLite: 7}[d.Name] // for a position and a message
		l := newKeptLog(t, d, partitions, 1000)
		reads := func(state string, deleted, most int64) {
			t.Helper()
			read := d.Reads(t, l.db, func() { l.sweeps(deleted) })
			if read > most*partitions {
				t.Errorf("%s: the sweep made %d reads, want at most %d for each of %d partitions", state, read, most, partitions)
			}
		}
		reads("all messages are young", 0, young)
		d.WantFewReads(t, l.db, "the lag", 20*partitions, func() error { _, err := l.tr.Lag(t.Context(), "orders", "billing"); return err })
		l.age(2*time.Hour, `position < 2`)
		reads("two messages of each partition are due", 2*partitions, 50)
		l.exec(`UPDATE seambus_log_positions SET position = 5`)
		l.age(2*time.Hour, `position >= 0`)
		reads("the group has handled two more old messages", 2*partitions, 50)
		reads("the old messages are not handled", 0, young)
		d.WantFewReads(t, l.db, "the group's state", 20*partitions, func() error { _, err := l.tr.Inspect(t.Context(), "orders", "billing"); return err })
	})
}

func TestSweepDeletesAllThatIsDue(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		t.Run("many partitions", func(t *testing.T) {
			l := newKeptLog(t, d, 70, 10)
			l.age(2*time.Hour, `position < 5 AND part > 0`)
			l.sweeps(69 * 5)
			l.sweeps(0)
		})
		t.Run("wrong clock", func(t *testing.T) {
			l := newKeptLog(t, d.Another(t), 1, 2500)
			l.age(-time.Hour, `position < 1200`)
			l.sweeps(0)
			l.age(2*time.Hour, `position >= 20 AND position < 2400`)
			l.sweeps(2400) // a later message shows that the first 20 are old
		})
	})
}

func TestRestoredMessagesAreDeletedWithinAnHour(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newKeptLog(t, dialecttest.SQLite(t), 1, 10)
		l.age(2*time.Hour, `position >= 0`)
		l.exec(`CREATE TABLE backup AS SELECT * FROM seambus_log WHERE position < 9`)
		l.sweeps(9)
		l.exec(`INSERT INTO seambus_log SELECT * FROM backup`)
		l.tr.StartSweeping()
		<-time.After(time.Hour + time.Second)
		var left int
		check(t, l.db.QueryRowContext(t.Context(), `SELECT count(*) FROM seambus_log`).Scan(&left))
		if left != 1 {
			t.Errorf("the log has %d messages, want only the newest", left)
		}
	})
}
