// Package growthtest fills the tables of a service, and runs what operators ask about one event, key or
// page. Each answer is the same at every size, so its cost must be the same too. A test counts the rows that
// are read, and a benchmark takes the time.
package growthtest

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"time"

	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
)

const (
	// bills is how many events of the topic "bills" a table has. They are spread evenly, and have the key "bill".
	bills = 5
	// recent is how many of the last events are less than an hour old. All others are days old.
	recent = 50
	// mostStored limits the stored events and the entries of each audit.
	mostStored = 1_000_000
)

// Fill creates the tables of an outbox and an inbox, and adds that many events to each. events must be a
// multiple of 10. The first event has failed, the second was replayed just now, and the third is discarded.
func Fill(ctx context.Context, db *sql.DB, events int) error {
	d, err := dialect.For(db)
	if err != nil {
		return err
	}
	for _, set := range []string{dialect.SetInbox, dialect.SetOutbox} {
		if err := dbschema.Of(d).Migrate(ctx, db, set); err != nil {
			return err
		}
	}
	for _, text := range append(inserts(d.Name(), events), statistics[d.Name()]...) {
		s := d.Statement(text)
		if _, err := db.ExecContext(ctx, s.Text, s.Args()...); err != nil {
			return fmt.Errorf("%w: %s", err, s.Text)
		}
	}
	return nil
}

const filled = `seambus_outbox, seambus_outbox_scheduled, seambus_outbox_audit, seambus_inbox, seambus_versions, seambus_attempts, seambus_parked, seambus_audit`

// statistics has what a server does by itself after a minute.
var statistics = map[dialect.Name][]string{dialect.Postgres: {`VACUUM ANALYZE ` + filled}, dialect.MySQL: {`ANALYZE TABLE ` + filled}}

func inserts(name dialect.Name, events int) []string {
	stored := min(events, mostStored)
	longAgo := time.Now().Add(-20 * 24 * time.Hour).UnixMicro()
	// insert returns a statement that adds a row for each n from 1 to rows.
	insert := func(into string, rows int, values string) string {
		ofBill := func(yes, no string) string {
			return fmt.Sprintf(`CASE WHEN n %% %d = 0 THEN %s ELSE %s END`, rows/bills, yes, no)
		}
		return strings.NewReplacer(
			"<topic>", ofBill(`'bills'`, `'orders'`), "<group>", ofBill(`'accounts'`, `'shipping'`),
			"<key>", ofBill(`'bill'`, fmt.Sprintf(`concat('k', n %% %d)`, rows/10)),
			"<stored topic>", ofBill(`'bills'`, `'parcels'`), "<stored group>", ofBill(`'accounts'`, `'archive'`),
			"<state>", ofBill(`'dead'`, `CASE n % 5 WHEN 0 THEN 'dead' WHEN 1 THEN 'held' WHEN 2 THEN 'ready' WHEN 3 THEN 'stale' ELSE 'discarded' END`),
			"<time>", fmt.Sprintf(`{ago (CASE WHEN n > %d THEN 0 ELSE 172800000000 END + (%d - n) * 50000)}`, rows-recent, rows),
		).Replace(`INSERT INTO ` + into + ` SELECT ` + values + ` FROM ` + series(name, rows))
	}
	return []string{
		insert(`seambus_outbox (event_id, source, topic, type, partition_key, payload, created_at, published_at, state)`, events,
			`concat('e', n), 'shop', <topic>, 'placed', <key>, {sqlite x}'', <time>, <time>, 3`),
		`UPDATE seambus_outbox SET state = 2, published_at = NULL{mysql , blocked_key = concat(topic, 0x00, partition_key)} WHERE event_id = 'e1'`,
		`UPDATE seambus_outbox SET published_at = {now} WHERE event_id = 'e2'`,
		`UPDATE seambus_outbox SET state = 4 WHERE event_id = 'e3'`,
		insert(`seambus_outbox_scheduled (event_id, source, topic, type, partition_key, payload, due_at)`, stored,
			`concat('s', n), 'shop', <topic>, 'placed', <key>, {sqlite x}'', 4000000000000000 + n`),
		insert(`seambus_outbox_audit (at, who, why, action, chosen, event_id, rows_changed)`, stored, `<time>, 'ada', 'fixed', 'retry', '', concat('a', n), 1`),
		insert(`seambus_inbox (grp, source, event_id, topic, partition_key, handled_at)`, events, `<group>, 'shop', concat('e', n), <topic>, <key>, <time>`),
		`DELETE FROM seambus_inbox WHERE grp = 'shipping' AND source = 'shop' AND event_id IN ('e1', 'e3')`,
		insert(`seambus_versions (grp, topic, partition_key, version)`, stored, `<group>, <topic>, concat('k', n), {sqlite '1'}{server 1}`),
		insert(`seambus_attempts (grp, source, event_id, attempts, history, began_at, updated_at)`, stored, `<group>, 'shop', concat('t', n), 1, '[]', {now}, {now}`),
		insert(`seambus_parked (grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state, attempts,
  class, reason, cause, parked_at)`, stored, `<stored group>, <stored topic>, <key>, 'shop', concat('p', n), 'placed', '', '', '{}', {sqlite x}'', <state>, 1,
  'permanent', 'refused', 'c', `+dialect.NowMicros+` - 100000000 + n`),
		insert(`seambus_audit (at, who, why, action, grp, topic, partition_key, source, event_id, detail)`, stored,
			`<time>, 'ada', 'fixed', 'redrive', <stored group>, <stored topic>, <key>, 'shop', concat('p', n), ''`),
		`INSERT INTO seambus_routes (grp, topic, revision, progress) VALUES ('accounts', 'bills', 1, '{}')`,
		fmt.Sprintf(`INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, began_at)
VALUES ('shipping', 'orders', %[1]d, 0, 0, 0, %[2]d), ('accounts', 'bills', %[1]d, 0, 0, 0, %[2]d), ('archive', 'parcels', %[1]d, 0, 0, 0, %[2]d)`, 30*24*time.Hour, longAgo),
	}
}

// series returns a table for a FROM clause. Its column n has the numbers from 1 to last, in order.
func series(name dialect.Name, last int) string {
	switch name {
	case dialect.Postgres:
		return fmt.Sprintf(`generate_series(CAST(1 AS bigint), %d) AS n`, last)
	case dialect.SQLite:
		return fmt.Sprintf(`(WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < %d) SELECT n FROM s)`, last)
	case dialect.MySQL: // which limits a recursion to 1,000 steps
	}
	const digit = `(SELECT 0 AS d UNION SELECT 1 UNION SELECT 2 UNION SELECT 3 UNION SELECT 4 UNION SELECT 5 UNION SELECT 6 UNION SELECT 7 UNION SELECT 8 UNION SELECT 9)`
	var terms, tables []string
	for unit := 1; unit < last; unit *= 10 {
		terms = append(terms, fmt.Sprintf(`%[1]d * d%[1]d.d`, unit))
		tables = append(tables, fmt.Sprintf(`%s d%d`, digit, unit))
	}
	return fmt.Sprintf(`(SELECT 1 + %s AS n FROM %s) numbers WHERE n <= %d ORDER BY n`, strings.Join(terms, " + "), strings.Join(tables, ", "), last)
}
