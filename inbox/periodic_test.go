package inbox_test

import (
	"testing"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// The inbox keeps ids, versions, discarded letters with their audit, and open and finished sagas.
func TestPeriodicTasksDoNotReadTheRowsThatAreKept(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		ctx, db, numbers := t.Context(), d.Migrated(t, dialect.SetInbox), dialecttest.Numbers(3000)
		in, err := inbox.New(db)
		if err != nil {
			t.Fatal(err)
		}
		db.SetMaxOpenConns(1)
		d.Exec(t, db, `INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, handled_at)
SELECT concat('group', n % 2), 'shop', concat('a', n), concat('topic', n % 3), concat('k', n), {now} FROM `+numbers)
		d.Exec(t, db, `INSERT INTO seambus_versions SELECT grp, topic, partition_key, {sqlite '1'}{server 1} FROM seambus_inbox`)
		d.Exec(t, db, `INSERT INTO seambus_parked (grp, topic, partition_key, source, event_id, event_type, handler, message_uuid,
  metadata, payload, state, attempts, class, reason, cause, parked_at)
SELECT 'billing', 'orders', concat('k', n), 'shop', concat('b', n), '', '', '', '', {sqlite x}'',
  CASE WHEN n < 3 THEN 'dead' ELSE 'discarded' END, 1, 'permanent', '', 'c', `+dialect.NowMicros+` FROM `+numbers)
		d.Exec(t, db, `INSERT INTO seambus_audit (at, who, why, action, grp, topic, partition_key, source, event_id)
SELECT {now}, '', '', 'discard', grp, topic, partition_key, source, event_id FROM seambus_parked`)
		d.Exec(t, db, `INSERT INTO seambus_sagas (id, saga, status, state, details, created_at, updated_at, due_at)
SELECT concat('s', n), 'order', CASE n % 3 WHEN 0 THEN 'open' WHEN 1 THEN 'waiting' ELSE 'finished' END, '{}', '{}', {now}, {now}, {later $1} FROM `+numbers,
			time.Hour.Microseconds())
		d.Analyze(t, db)

		few, pageOfIDs := int64(60), int64(500)
		if d.Name == dialect.SQLite { // which counts pages
			few, pageOfIDs = 30, 30
		}
		of, err := dialect.For(db)
		if err != nil {
			t.Fatal(err)
		}
		d.WantFewReads(t, db, "the sweep", pageOfIDs+3*few, func() error { _, err := in.Sweep(ctx); return err })
		if d.Name != dialect.SQLite { // SQLite counts along an index that has the discarded letters too
			d.WantFewReads(t, db, "the gauges", few, func() error { _, err := in.GroupBacklogs(ctx, inboxstore.MaxBacklog); return err })
			d.WantFewReads(t, db, "the exact counts", few, func() error { _, err := in.Backlogs(ctx); return err })
		}
		d.Exec(t, db, `UPDATE seambus_parked SET state = 'dead'`) // these letters hold no key
		d.Analyze(t, db)
		d.WantFewReads(t, db, "a saga's look at its queue", few, func() error { _, err := inboxstore.NewQueueReader(db, of).Queued(ctx, "billing"); return err })
	})
}
