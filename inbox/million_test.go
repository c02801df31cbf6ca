package inbox_test

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/await"
	"github.com/seambus/seambus/internal/dialect"
	"github.com/seambus/seambus/internal/dialect/dialecttest"
)

const (
	parkedKeys = 1000
	// parkedRare is the number of parked events that have a different group, topic and type. They
	// are the last ones.
	parkedRare = 50
	// parkedCauses is the number of causes that the dead letters have.
	parkedCauses = 40
	// Limits for a test with a million events.
	pageTarget    = 100 * time.Millisecond
	backlogTarget = 100 * time.Millisecond
	memoryTarget  = 64 << 20
)

var parkedSince = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// parkedRows returns the number of events in SEAMBUS_TEST_PARKED and whether it is set. If it is
// set, the test also checks time and memory.
func parkedRows(t *testing.T) (rows int, asked bool) {
	t.Helper()
	text := os.Getenv("SEAMBUS_TEST_PARKED")
	if text == "" {
		return 3000, false
	}
	rows, err := strconv.Atoi(text)
	if err != nil || rows < 2*parkedKeys {
		t.Fatalf("SEAMBUS_TEST_PARKED is %q, want a number, 2000 at least", text)
	}
	return rows, true
}

// Listing a page and counting the backlog must be as fast with a million parked events as with a
// few, for every filter. A redrive must not need more memory. In the case "held", each key has one
// dead letter and the other events wait behind it. In the case "dead", all are dead letters.
func TestManyParkedEvents(t *testing.T) {
	rows, asked := parkedRows(t)
	for _, state := range []string{"held", "dead"} {
		for name, database := range databases(t) {
			t.Run(state+" "+name, func(t *testing.T) {
				d := database(t)
				db := d.Migrated(t, dialect.SetInbox)
				in, err := inbox.New(db)
				if err != nil {
					t.Fatal(err)
				}
				fillParked(t, d.Name, db, rows, state)
				m := &many{t: t, in: in, rows: rows, state: state, asked: asked}
				m.pages()
				m.backlog()
				m.causes()
				m.redrive()
			})
		}
	}
}

type many struct {
	t     *testing.T
	in    *inbox.Inbox
	rows  int
	state string
	asked bool
}

// at returns the time at which the nth event was parked.
func (m *many) at(n int) time.Time { return parkedSince.Add(time.Duration(n) * time.Millisecond) }

func (m *many) pages() {
	rare := m.rows - parkedRare
	second := min(100, parkedRare)
	classes := 100
	if m.state == "held" {
		classes = 0
	}
	for _, c := range []struct {
		name string
		f    inbox.Filter
		want int
	}{
		{"everything", inbox.Filter{}, 100},
		{"the end", inbox.Filter{After: int64(m.rows)}, 0},
		{"group and key", inbox.Filter{Group: group, Topic: "orders", Key: "7"}, min(100, m.rows/parkedKeys)},
		{"key", inbox.Filter{Key: "7"}, min(100, m.rows/parkedKeys)},
		{"id", inbox.Filter{ID: strconv.Itoa(m.rows / 2)}, 1},
		{"no such id", inbox.Filter{ID: "unknown"}, 0},
		{"group", inbox.Filter{Group: group}, 100},
		{"rare group", inbox.Filter{Group: "billing"}, second},
		{"rare topic", inbox.Filter{Topic: "bills"}, second},
		{"type", inbox.Filter{Type: "order.placed"}, 100},
		{"rare type", inbox.Filter{Type: "bill.sent"}, second},
		{"rare type of a group", inbox.Filter{Type: "bill.sent", Group: "billing", State: m.state}, second},
		{"class", inbox.Filter{Class: "permanent"}, 100},
		{"class of the second half", inbox.Filter{Class: "timeout", State: "dead"}, classes},
		{"no such class", inbox.Filter{Class: "contract"}, 0},
		{"dead", inbox.Filter{State: "dead"}, 100},
		{"dead of a group", inbox.Filter{State: "dead", Group: group}, 100},
		{"discarded", inbox.Filter{State: "discarded"}, 0},
		{"cause", inbox.Filter{Cause: "7", State: "dead"}, min(100, m.dead()/parkedCauses)},
		{"since the first", inbox.Filter{Since: m.at(0)}, 100},
		{"since the middle", inbox.Filter{Since: m.at(m.rows / 2)}, 100},
		{"since the last", inbox.Filter{Since: m.at(rare)}, second},
		{"until the first", inbox.Filter{Until: m.at(1)}, 1},
		{"until before all", inbox.Filter{Until: m.at(0)}, 0},
		{"ten in the middle", inbox.Filter{Since: m.at(m.rows / 2), Until: m.at(m.rows/2 + 10)}, 10},
		{"dead since the middle", inbox.Filter{State: "dead", Since: m.at(m.rows / 2)}, classes},
		{"the end of a time", inbox.Filter{Since: m.at(m.rows/2 - 1), Until: m.at(m.rows / 2), After: int64(m.rows / 2)}, 0},
	} {
		times := m.best(func() {
			page, err := m.in.Parked(m.t.Context(), c.f)
			if err != nil || len(page) != c.want {
				m.t.Fatalf("%s: %d events, %v, want %d", c.name, len(page), err, c.want)
			}
		})
		m.report(c.name, times, pageTarget)
	}
}

// dead returns how many dead letters there are.
func (m *many) dead() int {
	if m.state == "dead" {
		return m.rows
	}
	return parkedKeys
}

func (m *many) causes() {
	const page = 20
	var found []inbox.Cause
	times := m.best(func() {
		var err error
		if found, err = m.in.Causes(m.t.Context(), "", m.at(m.rows/2), page); err != nil {
			m.t.Fatal(err)
		}
	})
	m.report("causes", times, pageTarget)
	if len(found) != page || found[0].Count != min(m.dead()/parkedCauses, inbox.MaxCause) || found[0].First.Reason != "r" {
		m.t.Errorf("%d causes, the first %+v", len(found), found[0])
	}
}

// best returns how long fn takes, shortest time first. If times are not checked, it runs fn only
// once.
func (m *many) best(fn func()) []time.Duration {
	times := make([]time.Duration, 1)
	if m.asked {
		times = make([]time.Duration, 5)
	}
	for i := range times {
		began := time.Now()
		fn()
		times[i] = time.Since(began)
	}
	slices.Sort(times)
	return times
}

func (m *many) report(name string, times []time.Duration, target time.Duration) {
	if !m.asked {
		return
	}
	m.t.Logf("%-28s %7.1f ms (%.1f to %.1f)", name, ms(times[len(times)/2]), ms(times[0]), ms(times[len(times)-1]))
	if times[len(times)/2] > target {
		m.t.Errorf("%s takes %v, want at most %v", name, times[len(times)/2], target)
	}
}

func ms(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

func (m *many) backlog() {
	var b inbox.Backlog
	times := m.best(func() {
		var err error
		if b, err = m.in.Backlog(m.t.Context()); err != nil {
			m.t.Fatal(err)
		}
	})
	m.report("backlog", times, backlogTarget)
	held := m.rows - parkedKeys
	if m.state == "dead" {
		held = 0
	}
	want := inbox.Backlog{Held: min(held, inbox.MaxBacklog), HeldKeys: parkedKeys}
	if b.Held != want.Held || b.HeldKeys != want.HeldKeys || b.Dead[event.ClassPermanent] < parkedKeys ||
		(time.Since(m.at(0))-b.Oldest).Abs() > time.Minute {
		m.t.Errorf("%+v, want %+v, the oldest of %v ago", b, want, time.Since(m.at(0)))
	}
}

// redrive redrives every dead letter, as far as its time goes.
func (m *many) redrive() {
	most := 2 * time.Second
	if m.asked {
		most = 15 * time.Second
	}
	before, began := heap(), time.Now()
	peak := make(chan uint64, 1)
	done := make(chan struct{})
	go func() { peak <- watchHeap(done) }()
	order := fixed
	order.Filter.Group = group
	var out inbox.Outcome
	var err error
	var late bool
	await.Until(func() bool { // on a busy machine the time may end before the first letter
		ctx, cancel := context.WithTimeout(m.t.Context(), most)
		defer cancel()
		out, err = m.in.Redrive(ctx, order)
		late = ctx.Err() != nil
		return m.asked || !late || out.Done > 0
	})
	close(done)
	grown := int64(<-peak) - int64(before)
	if err != nil && !late || out.Done == 0 {
		m.t.Fatalf("%+v, %v", out, err)
	}
	if m.asked {
		m.t.Logf("redrove %d in %v; the heap grew by %.1f MB at most, resident at most %s", out.Done, time.Since(began).Round(time.Millisecond),
			float64(grown)/(1<<20), resident())
	}
	if grown > memoryTarget {
		m.t.Errorf("the heap grew by %d bytes", grown)
	}
}

func heap() uint64 {
	runtime.GC()
	var s runtime.MemStats
	runtime.ReadMemStats(&s)
	return s.HeapAlloc
}

// watchHeap returns the most that the heap held until done.
func watchHeap(done <-chan struct{}) (most uint64) {
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	for {
		var s runtime.MemStats
		runtime.ReadMemStats(&s)
		most = max(most, s.HeapAlloc)
		select {
		case <-done:
			return most
		case <-ticker.C:
		}
	}
}

// resident returns the largest memory use of the process so far, as Linux reports it.
func resident() string {
	text, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return "unknown"
	}
	for line := range strings.Lines(string(text)) {
		if rest, ok := strings.CutPrefix(line, "VmHWM:"); ok {
			return strings.TrimSpace(rest)
		}
	}
	return "unknown"
}

// fillParked parks n events of 200 bytes with parkedKeys different keys. The first event of each
// key is a dead letter that holds the key. The others have the given state. The second half of the
// dead letters has the class timeout.
func fillParked(t *testing.T, name dialect.Name, db *sql.DB, n int, state string) {
	t.Helper()
	series := fmt.Sprintf(`WITH RECURSIVE s(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM s WHERE i < %d - 1)`, n)
	text, bytes := "TEXT", "zeroblob(200)"
	switch name {
	case dialect.Postgres:
		series, bytes = fmt.Sprintf(`WITH s(i) AS (SELECT generate_series(0, %d - 1))`, n), "decode(repeat('00', 200), 'hex')"
	case dialect.MySQL:
		text, bytes = "CHAR", "REPEAT('x', 200)"
	case dialect.SQLite: // as above
	}
	query := fmt.Sprintf(`INSERT INTO seambus_parked (grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata,
  payload, state, holds, attempts, class, reason, cause, parked_at) %s
SELECT CASE WHEN i < %[2]d THEN '%[3]s' ELSE 'billing' END, CASE WHEN i < %[2]d THEN 'orders' ELSE 'bills' END, CAST(i %% %[4]d AS %[5]s),
  'shop', CAST(i AS %[5]s), CASE WHEN i < %[2]d THEN 'order.placed' ELSE 'bill.sent' END, 'h', CAST(i AS %[5]s), '{}', %[6]s,
  CASE WHEN i < %[4]d THEN 'dead' ELSE '%[7]s' END, CASE WHEN i < %[4]d THEN 1 ELSE 0 END, 1,
  CASE WHEN i >= %[4]d AND '%[7]s' = 'held' THEN '' WHEN i < %[8]d THEN 'permanent' ELSE 'timeout' END, 'r',
  CASE WHEN i < %[4]d OR '%[7]s' = 'dead' THEN CAST(i %% %[10]d AS %[5]s) ELSE '' END, %[9]d + i * 1000 FROM s`,
		series, n-parkedRare, group, parkedKeys, text, bytes, state, n/2, parkedSince.UnixMicro(), parkedCauses)
	held := fmt.Sprintf(`INSERT INTO seambus_held (grp, topic, partition_key, state, since)
SELECT DISTINCT grp, topic, partition_key, 'held', %s FROM seambus_parked WHERE holds = 1`,
		map[dialect.Name]string{dialect.SQLite: "0", dialect.Postgres: "now()", dialect.MySQL: "now()"}[name])
	conn, err := db.Conn(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	statements := []string{query, held}
	switch name {
	case dialect.MySQL:
		const deep = `SET @deep = 1 /*M!, SESSION max_recursive_iterations = 100000000 */ /*!80000 , SESSION cte_max_recursion_depth = 100000000 */`
		statements = append([]string{deep}, statements...) // MariaDB and MySQL have different names for this setting
	case dialect.Postgres:
		statements = append(statements, `VACUUM ANALYZE seambus_parked`) // the server would do this by itself after a minute
	case dialect.SQLite:
	}
	for _, s := range statements {
		if _, err := conn.ExecContext(t.Context(), s); err != nil {
			t.Fatal(err)
		}
	}
}

// databases returns SQLite and the servers that environment variables name.
func databases(b testing.TB) map[string]func(testing.TB) dialecttest.Database {
	b.Helper()
	all := map[string]func(testing.TB) dialecttest.Database{"sqlite": dialecttest.SQLite}
	if os.Getenv(dialecttest.PostgresVariable) != "" {
		all["postgres"] = dialecttest.Postgres
	}
	if os.Getenv(dialecttest.MySQLVariable) != "" {
		all["mysql"] = dialecttest.MySQL
	}
	return all
}
