package console_test

import (
	"database/sql"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

const (
	eventsOfKey = 10
	manyCauses  = 40
	// pageTarget is the longest time for a page in the benchmark.
	pageTarget = 100 * time.Millisecond
)

var databases = map[string]func(testing.TB) dialecttest.Database{
	"sqlite": dialecttest.SQLite, "postgres": dialecttest.Postgres, "mysql": dialecttest.MySQL,
}

func TestPagesWithManyEvents(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s, pages := newFilledSite(t, d, testlevel.Size(1000, 3000, 1_000_000))
		for _, page := range pages {
			s.get(http.StatusOK, page)
		}
	})
}

// In make soak there are a million events, handled ones and dead letters, and a slow page fails.
func BenchmarkPagesWithManyEvents(b *testing.B) {
	rows := testlevel.Size(1000, 1000, 1_000_000)
	for name, database := range databases {
		b.Run(name, func(b *testing.B) {
			s, pages := newFilledSite(b, database(b), rows)
			for _, page := range pages {
				b.Run(page, func(b *testing.B) {
					visitor := visit(b, s.Site)
					for b.Loop() {
						visitor.get(http.StatusOK, page)
					}
					if mean := b.Elapsed() / time.Duration(b.N); testlevel.Soaking() && mean > pageTarget {
						b.Errorf("the page takes %v, want at most %v", mean, pageTarget)
					}
				})
			}
		})
	}
}

// newFilledSite returns a site whose tables have this many rows, and the links to its pages.
func newFilledSite(tb testing.TB, d dialecttest.Database, rows int) (s *site, pages []string) {
	tb.Helper()
	db := d.Migrated(tb, dialect.SetInbox, dialect.SetOutbox)
	fill(tb, d.Name, db, rows)
	return newSiteOn(tb, db), []string{
		"./", "dead", "cause?id=7", fmt.Sprintf("event?id=%d", rows/2), "key?key=7", "key?key=7&topic=orders", "search?q=7", "search?q=nothing",
		"search?q=order.placed", "subscription?group=billing&topic=orders", "subscription?group=shipping&topic=orders", "audit", "scheduled", "stale", "waiting",
	}
}

// fill adds n published rows to the outbox, n handled events, n dead letters with manyCauses
// causes, and n entries to both audits. Their times are 600 ms apart, so a million rows cover a
// week.
func fill(tb testing.TB, name dialect.Name, db *sql.DB, n int) {
	tb.Helper()
	series := fmt.Sprintf(`WITH RECURSIVE s(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM s WHERE i < %d - 1)`, n)
	text, payload, now, micros := "TEXT", "zeroblob(200)", fmt.Sprint(time.Now().UnixMicro()), "- (%d - i) * 600000"
	statements := []string{`ANALYZE`}
	switch name {
	case dialect.Postgres:
		series, payload = fmt.Sprintf(`WITH s(i) AS (SELECT generate_series(CAST(0 AS BIGINT), %d - 1))`, n), "decode(repeat('00', 200), 'hex')"
		now, micros = "now()", "- (%d - i) * interval '600 milliseconds'"
		statements = []string{`VACUUM ANALYZE seambus_parked`, `VACUUM ANALYZE seambus_inbox`, `VACUUM ANALYZE seambus_outbox`, `VACUUM ANALYZE seambus_audit`, `VACUUM ANALYZE seambus_outbox_audit`} // the server would do this by itself
	case dialect.MySQL:
		text, payload, now, micros = "CHAR", "REPEAT('x', 200)", "UTC_TIMESTAMP(6)", "- INTERVAL ((%d - i) * 600000) MICROSECOND"
		statements = nil
	case dialect.SQLite: // as above
	}
	at := now + " " + fmt.Sprintf(micros, n)
	id, key := fmt.Sprintf("CAST(i AS %s)", text), fmt.Sprintf("CAST(i %% %d AS %s)", n/eventsOfKey, text)
	cause := fmt.Sprintf("CAST(i %% %d AS %s)", manyCauses, text)
	statements = append([]string{
		fmt.Sprintf(`INSERT INTO seambus_audit (at, who, why, action, grp, topic, partition_key, source, event_id, detail) %s
SELECT %s, 'ada', 'the depot answers', 'redrive', 'shipping', 'orders', %s, 'shop', %s, 'timeout' FROM s`, series, at, key, id),
		fmt.Sprintf(`INSERT INTO seambus_outbox_audit (at, who, why, action, chosen, event_id, rows_changed) %s
SELECT %s, 'ada', 'the broker answers', 'retry', '{}', %s, 1 FROM s`, series, at, id),
		fmt.Sprintf(`INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, handled_at) %s
SELECT 'shipping', 'shop', %s, 'orders', %s, %s FROM s`, series, id, key, at),
		fmt.Sprintf(`INSERT INTO seambus_outbox (event_id, source, topic, type, partition_key, payload, created_at, published_at, state) %s
SELECT %s, 'shop', 'orders', 'order.placed', %s, %s, %s, %s, 3 FROM s`, series, id, key, payload, at, at),
		fmt.Sprintf(`INSERT INTO seambus_parked (grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata,
  payload, state, holds, attempts, class, reason, cause, parked_at) %s
SELECT 'billing', 'orders', %s, 'shop', %s, 'order.placed', 'h', %s, '{}', %s, 'dead', 0, 1, 'permanent', 'r', %s, %d + i * 600000 FROM s`,
			series, key, id, id, payload, cause, time.Now().Add(-time.Duration(n)*600*time.Millisecond).UnixMicro()),
	}, statements...)
	conn, err := db.Conn(tb.Context())
	if err != nil {
		tb.Fatal(err)
	}
	defer conn.Close()
	if name == dialect.MySQL {
		const deep = `SET @deep = 1 /*M!, SESSION max_recursive_iterations = 100000000 */ /*!80000 , SESSION cte_max_recursion_depth = 100000000 */`
		statements = append([]string{deep}, statements...) // MariaDB and MySQL have different names for this setting
	}
	for _, text := range statements {
		if _, err := conn.ExecContext(tb.Context(), text); err != nil {
			tb.Fatalf("%v: %s", err, text)
		}
	}
}
