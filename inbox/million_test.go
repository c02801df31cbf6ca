package inbox_test

import (
	"context"
	"database/sql"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

const (
	parkedKeys = 1000
	// parkedRare is the number of parked events that have a different group, topic and type. They
	// are the last ones.
	parkedRare = 50
	// parkedCauses is the number of causes that the dead letters have.
	parkedCauses = 40
	// memoryTarget is how much the heap may grow during a redrive.
	memoryTarget = 64 << 20
)

var parkedSince = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// parkedStates are the two ways to fill the table. With "held", each key has one dead letter, and
// the other events wait behind it. With "dead", all events are dead letters.
var parkedStates = []string{inbox.StateHeld, inbox.StateDead}

// Each filter finds its events among many. In make soak there are a million, and a redrive must not
// need more memory than with a few.
func TestManyParkedEvents(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.Long(t)
	if !testlevel.Soaking() { // other tests would count in the heap
		t.Parallel()
	}
	for _, state := range parkedStates {
		t.Run(state, func(t *testing.T) {
			dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
				m := newMany(t, d, testlevel.Size(3000, 3000, 1_000_000), state)
				for _, read := range m.reads() {
					read(t)
				}
				m.redrive(t)
			})
		})
	}
}

// Events that wait have the empty cause, which is also where a list of causes begins. PostgreSQL does not
// count the entries that it skips in an index, so there only the benchmark shows a search among them.
func TestListsOfCausesDoNotReadWaitingEvents(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetInbox)
		db.SetMaxOpenConns(1)
		in, err := inbox.New(db)
		if err != nil {
			t.Fatal(err)
		}
		fillParked(t, d.Name, db, 20_000, inbox.StateHeld)
		list := func(after string) int64 {
			return d.Reads(t, db, func() {
				if found, err := in.Causes(t.Context(), after, parkedSince, 1); err != nil || len(found) != 1 {
					t.Fatalf("after %q: %d causes, %v, want 1", after, len(found), err)
				}
			})
		}
		list("1") // reads the schema
		if first, later := list(""), list("1"); first > later*3/2 || later > 1000 {
			t.Errorf("the first page costs %d reads, and a later one %d", first, later)
		}
	})
}

// If the statistics show that a key is frequent, a planner expects its events early in the table.
func TestListsOfABusyKeyDoNotReadOtherKeys(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	const rows, ofKey, page = 20_000, 1000, 10
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		m := newMany(t, d, rows, inbox.StateDead)
		m.db.SetMaxOpenConns(1)
		d.Exec(t, m.db, `UPDATE seambus_parked SET partition_key = 'busy' WHERE parked_at >= $1`, m.at(rows-ofKey).UnixMicro())
		d.Analyze(t, m.db)
		for name, c := range map[string]struct {
			f    inbox.Filter
			most int64
		}{
			"key":             {inbox.Filter{}, 3 * ofKey},
			"group":           {inbox.Filter{Group: group}, 3 * ofKey},
			"topic":           {inbox.Filter{Topic: "orders"}, 3 * ofKey},
			"time":            {inbox.Filter{Since: parkedSince}, 3 * ofKey},
			"group and topic": {inbox.Filter{Group: group, Topic: "orders"}, 10 * page},
			"a later page":    {inbox.Filter{Group: group, Topic: "orders", After: rows / 2}, 10 * page},
		} {
			c.f.Key, c.f.Limit = "busy", page
			d.WantFewReads(t, m.db, name, c.most, func() error {
				found, err := m.in.Parked(t.Context(), c.f)
				if err == nil && (len(found) != page || found[page-1].ID != strconv.Itoa(rows-ofKey+page-1)) {
					t.Errorf("%s: got %+v, want the key's first %d events", name, found, page)
				}
				return err
			})
		}
	})
}

// In make soak a read of an operator fails if it costs more among a million parked events than among 100,000.
func BenchmarkManyParkedEvents(b *testing.B) {
	for name, database := range map[string]func(testing.TB) dialecttest.Database{
		"sqlite": dialecttest.SQLite, "postgres": dialecttest.Postgres, "mysql": dialecttest.MySQL,
	} {
		for _, state := range parkedStates {
			b.Run(state+" "+name, func(b *testing.B) {
				small := newMany(b, database(b), testlevel.Size(3000, 3000, 100_000), state)
				large := newMany(b, database(b), testlevel.Size(6000, 6000, 1_000_000), state)
				for _, name := range slices.Sorted(maps.Keys(large.reads())) {
					b.Run(name, func(b *testing.B) { benchmarkRead(b, name, small, large) })
				}
			})
		}
	}
}

func benchmarkRead(b *testing.B, name string, small, large *many) {
	before, after := small.costOf(b, name), large.costOf(b, name)
	if name == "backlog" && small.state == inbox.StateDead {
		// Backlog counts up to 100,000 letters of each class. The small table has half as many.
		before.Reads *= 2
		before.Blocks *= 2
	}
	if name == "key" {
		// Without a group, all events of the key are read and sorted. The large table has more of them.
		ofKey := int64(large.rows / parkedKeys)
		before = dialecttest.Cost{Reads: 2 * ofKey, Blocks: ofKey}
	}
	read := large.reads()[name]
	for b.Loop() {
		read(b)
	}
	dialecttest.WantNoGrowth(b, before, after)
}

// many is an inbox with many parked events.
type many struct {
	database dialecttest.Database
	db       *sql.DB
	in       *inbox.Inbox
	rows     int
	state    string
}

func newMany(tb testing.TB, d dialecttest.Database, rows int, state string) *many {
	tb.Helper()
	db := d.Migrated(tb, dialect.SetInbox)
	in, err := inbox.New(db)
	if err != nil {
		tb.Fatal(err)
	}
	fillParked(tb, d.Name, db, rows, state)
	return &many{database: d, db: db, in: in, rows: rows, state: state}
}

// costOf returns the cost of one of [many.reads].
func (m *many) costOf(tb testing.TB, name string) dialecttest.Cost {
	m.db.SetMaxOpenConns(1)
	read := m.reads()[name]
	return m.database.CostOf(tb, m.db, func() { read(tb) })
}

// at returns the time at which the nth event was parked.
func (m *many) at(n int) time.Time { return parkedSince.Add(time.Duration(n) * time.Millisecond) }

// reads returns the reads of an operator, by name. Each one checks its result.
func (m *many) reads() map[string]func(testing.TB) {
	all := map[string]func(testing.TB){"backlog": m.backlog, "causes": m.causes}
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
		all[c.name] = func(tb testing.TB) {
			page, err := m.in.Parked(tb.Context(), c.f)
			if err != nil || len(page) != c.want {
				tb.Errorf("%s: %d events, %v, want %d", c.name, len(page), err, c.want)
			}
		}
	}
	return all
}

// dead returns how many dead letters there are.
func (m *many) dead() int {
	if m.state == "dead" {
		return m.rows
	}
	return parkedKeys
}

func (m *many) causes(tb testing.TB) {
	const page = 20
	found, err := m.in.Causes(tb.Context(), "", m.at(m.rows/2), page)
	if err != nil || len(found) != page {
		tb.Fatalf("%d causes, %v, want %d", len(found), err, page)
	}
	if found[0].Count != min(m.dead()/parkedCauses, inboxstore.MaxCause) || found[0].First.Reason != "r" {
		tb.Errorf("the first cause is %+v", found[0])
	}
}

func (m *many) backlog(tb testing.TB) {
	asked := time.Now()
	b, err := m.in.Backlog(tb.Context())
	if err != nil {
		tb.Fatal(err)
	}
	held := min(m.rows-m.dead(), inboxstore.MaxBacklog)
	if b.Held != held || b.HeldKeys != parkedKeys || b.Dead[event.ClassPermanent] < parkedKeys {
		tb.Errorf("%+v, want %d held events and %d held keys", b, held, parkedKeys)
	}
	wantSince(tb, "the end of the oldest event's age", m.at(0).Add(b.Oldest), asked)
}

// redrive orders a redrive of all dead letters, and interrupts it after more than one page of them.
func (m *many) redrive(t *testing.T) {
	enough := testlevel.Size(120, 120, 900)
	ctx, interrupt := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer interrupt()
	var before, peak uint64
	if testlevel.Soaking() {
		before = heap()
		running.Go(func() { peak = watchHeap(ctx.Done()) })
	}
	order := fixed
	order.Filter.Group = group
	var out inbox.Outcome
	running.Go(func() {
		var err error
		out, err = m.in.Redrive(ctx, order)
		if ctx.Err() == nil {
			noError(t, err)
		}
		interrupt()
	})
	await.That(t, "enough letters are redriven", func() bool {
		audits, err := m.in.Audits(t.Context(), int64(enough), 1)
		must(t, err)
		return len(audits) > 0 || ctx.Err() != nil
	})
	interrupt()
	running.Wait()
	if out.Done < enough {
		t.Errorf("%+v, want at least %d done", out, enough)
	}
	if peak > before+memoryTarget {
		t.Errorf("the heap grew by %d bytes", peak-before)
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

// fillParked parks n events of 200 bytes with parkedKeys different keys. The first event of each
// key is a dead letter that holds the key. The others have the given state. The second half of the
// dead letters has the class timeout.
func fillParked(t testing.TB, name dialect.Name, db *sql.DB, n int, state string) {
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
