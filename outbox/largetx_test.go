package outbox_test

import (
	"database/sql"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
)

// The test is not parallel, because it measures the heap.
func TestOnMySQLALargeTransactionNeedsBoundedMemoryAndKeepsCommitOrder(t *testing.T) {
	const events, size = 128, 256 << 10
	db, box, _ := withThing(t, dialecttest.MySQL(t))
	live := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc >> 20)
	}
	tx, pad, before := begin(t, db), strings.Repeat("x", size), live()
	defer tx.Rollback()
	for n := range events {
		if n == events/4 {
			run(t, tx, `SAVEPOINT quarter`)
		}
		check(t, box.Record(t.Context(), tx, notes, note{Key: "a", ID: fmt.Sprint(n), Pad: pad}))
	}
	if grown := live() - before; grown > 16 {
		t.Errorf("32 MiB of events occupy %d MiB, want at most 16", grown)
	}
	run(t, tx, `ROLLBACK TO quarter`)
	record(t, box, note{Key: "a", ID: "first"})
	check(t, tx.Commit())
	if n := count(t, db, `seq > (SELECT seq FROM seambus_outbox WHERE event_id = 'first') AND length(payload) > 262144`); n != events/4 {
		t.Errorf("%d events follow the earlier commit, want %d", n, events/4)
	}
}

func TestOnMySQLTheLastOfManyCallsIsStillCompared(t *testing.T) {
	t.Parallel()
	_, box, _ := withThing(t, dialecttest.MySQL(t))
	record(t, box, note{Key: "a", ID: "used"})
	err := box.InTx(t.Context(), func(tx *sql.Tx) error {
		run(t, tx, `SAVEPOINT unused`)
		for range 1100 { // so many that calls share their callbacks
			check(t, box.Record(t.Context(), tx, notes, note{Key: "a"}))
		}
		run(t, tx, `ROLLBACK TO unused`)
		return box.Record(t.Context(), tx, notes, note{Key: "a", N: 1, ID: "used"})
	})
	if !errors.Is(err, outbox.ErrIDUsed) {
		t.Errorf("got %v, want ErrIDUsed", err)
	}
}

func TestOnPostgresALargeTransactionIsRenumberedOnlyIfItWasOvertaken(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		level    sql.IsolationLevel
		events   int
		otherKey string // of a transaction that commits first
		moves    bool
	}{
		"alone":                 {sql.LevelReadCommitted, 20_100, "", false},
		"beside another key":    {sql.LevelReadCommitted, 100, "other", false},
		"overtaken":             {sql.LevelReadCommitted, 100, "k70", true},
		"repeatable, alone":     {sql.LevelRepeatableRead, 100, "", false},
		"repeatable, overtaken": {sql.LevelRepeatableRead, 100, "k70", true},
	} {
		t.Run(name, func(t *testing.T) {
			db, box, _ := withThing(t, dialecttest.Postgres(t))
			tx, err := db.BeginTx(t.Context(), &sql.TxOptions{Isolation: c.level})
			check(t, err)
			defer tx.Rollback()
			events := make([]event.Event, c.events)
			for n := range events {
				events[n] = note{Key: fmt.Sprint("k", n)}
			}
			check(t, box.Record(t.Context(), tx, notes, events...))
			if c.otherKey != "" {
				record(t, box, keyed(c.otherKey, 1100)...)
			}
			check(t, tx.Commit())
			if kept := count(t, db, fmt.Sprint("seq <= ", c.events)); kept != map[bool]int{false: c.events}[c.moves] {
				t.Errorf("%d of %d rows have kept their numbers", kept, c.events)
			}
		})
	}
}
