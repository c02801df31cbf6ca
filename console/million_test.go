package console_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/console"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/ops/status"
	"github.com/seambus/seambus/internal/ops/trail"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
)

const (
	eventsOfKey = 10
	manyCauses  = 40
)

var databases = map[string]func(testing.TB) dialecttest.Database{
	"sqlite": dialecttest.SQLite, "postgres": dialecttest.Postgres, "mysql": dialecttest.MySQL,
}

func TestPagesWithManyEvents(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		rows := testlevel.Size(1000, 3000, 1_000_000)
		db := d.Migrated(t, dialect.SetInbox, dialect.SetOutbox)
		fill(t, d.Name, db, rows)
		s := newSiteOn(t, db)
		for _, page := range filledPages(rows) {
			s.get(http.StatusOK, page)
		}
	})
}

// In make soak a page or the status fails if it costs more among a million events, handled ones and dead
// letters, than among 100,000.
func BenchmarkPagesWithManyEvents(b *testing.B) {
	// A search without an index reads until its time is over, so its cost would depend on the machine.
	quick := trail.Quick
	trail.Quick.Within = 1
	b.Cleanup(func() { trail.Quick = quick })
	for name, database := range databases {
		b.Run(name, func(b *testing.B) {
			small := newFilled(b, database(b), testlevel.Size(1000, 1000, 100_000))
			large := newFilled(b, database(b), testlevel.Size(2000, 2000, 1_000_000))
			compare := func(name string, read func(*filled, testing.TB)) {
				b.Run(name, func(b *testing.B) {
					before := small.CostOf(b, small.db, func() { read(small, b) })
					after := large.CostOf(b, large.db, func() { read(large, b) })
					for b.Loop() {
						read(large, b)
					}
					dialecttest.WantNoGrowth(b, before, after)
				})
			}
			compare("status", (*filled).readStatus)
			for i, page := range large.pages {
				compare(page, func(f *filled, tb testing.TB) { f.readPage(tb, f.pages[i]) })
			}
		})
	}
}

// filled is a service with many rows. It has one connection, and reads nothing in the background.
type filled struct {
	dialecttest.Database
	db      *sql.DB
	service fleet.Service
	console http.Handler
	pages   []string
}

func newFilled(tb testing.TB, d dialecttest.Database, rows int) *filled {
	tb.Helper()
	db := d.Migrated(tb, dialect.SetInbox, dialect.SetOutbox)
	fill(tb, d.Name, db, rows)
	db.SetMaxOpenConns(1)
	in, inboxErr := inbox.New(db)
	op, outboxErr := outbox.NewOperator(db, outbox.WithName("shop"))
	if err := errors.Join(inboxErr, outboxErr); err != nil {
		tb.Fatal(err)
	}
	background, stop := context.WithCancel(tb.Context())
	defer stop()
	handler, err := console.Handler(background, []console.Service{{Inbox: in, Outboxes: []*outbox.Operator{op}}},
		console.WithUsers(func(*http.Request) console.User { return console.User{Name: "ada", Reads: true, Changes: true} }))
	if err != nil {
		tb.Fatal(err)
	}
	return &filled{Database: d, db: db, console: handler, pages: filledPages(rows), service: fleet.Service{
		Inbox:    fleet.InboxOf(in),
		Outboxes: []*fleet.Outbox{{Open: fleet.OutboxOf(op).Open}},
	}}
}

// readStatus reads what the command status reads from the database.
func (f *filled) readStatus(tb testing.TB) {
	r := status.NewWatcher([]fleet.Service{f.service}).Look(tb.Context())
	if !strings.Contains(fmt.Sprint(r.Problems), "dead") {
		tb.Fatalf("the status has not found the dead letters: %v", r.Problems)
	}
}

func (f *filled) readPage(tb testing.TB, link string) {
	w := httptest.NewRecorder()
	f.console.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/"+strings.TrimPrefix(link, "./"), nil))
	if w.Code != http.StatusOK {
		tb.Fatalf("%s: status %d\n%s", link, w.Code, w.Body)
	}
}

// filledPages returns the links to the pages of a site whose tables have this many rows.
func filledPages(rows int) []string {
	return []string{
		"./", "dead", "cause?id=7", fmt.Sprintf("event?id=%d", rows/2), "key?key=7", "key?key=7&topic=orders", "search?q=7", "search?q=nothing",
		"search?q=order.placed", "subscription?group=billing&topic=orders", "subscription?group=shipping&topic=orders", "audit", "scheduled", "stale", "waiting", "letters",
		"letters?state=discarded",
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
