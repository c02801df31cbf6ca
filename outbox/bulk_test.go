package outbox_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
)

// countingTx counts the statements of a transaction.
type countingTx struct {
	*sql.Tx

	statements, mostArgs int
}

func (c *countingTx) ExecContext(ctx context.Context, text string, args ...any) (sql.Result, error) {
	c.statements++
	c.mostArgs = max(c.mostArgs, len(args))
	return c.Tx.ExecContext(ctx, text, args...)
}

func TestBulkNeedsAFewStatements(t *testing.T) {
	t.Parallel()
	const events = 600
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetOutbox)
		box, later := newBox(t, db, newFake()), time.Now().Add(time.Hour)
		var withoutIDs []event.Event
		for n := range events {
			withoutIDs = append(withoutIDs, note{Key: "a", N: n})
		}
		for name, c := range map[string]struct {
			when          time.Time
			events        []event.Event
			want, onMySQL int // there each statement with ids of scheduled events has two for its guards
		}{
			"later":             {later, withoutIDs, 1, 1},
			"later, with ids":   {later, keyed("b", events), 3, 5},
			"overdue":           {time.Time{}, withoutIDs, 1, 1},
			"overdue, with ids": {time.Time{}, keyed("c", events), 3, 7},
		} {
			tx := &countingTx{Tx: begin(t, db)}
			check(t, box.RecordAt(t.Context(), tx, notes, c.when, c.events...))
			check(t, tx.Commit())
			if d.Name == dialect.MySQL {
				c.want = c.onMySQL
			}
			if tx.statements != c.want {
				t.Errorf("%s: %d statements, want %d", name, tx.statements, c.want)
			}
		}
		var scheduled int
		check(t, db.QueryRow(`SELECT count(*) FROM seambus_outbox_scheduled`).Scan(&scheduled))
		if pending := count(t, db, "state = 0"); scheduled != 2*events || pending != 2*events {
			t.Errorf("%d scheduled and %d pending rows, want %d of each", scheduled, pending, 2*events)
		}
	})
}

// The known ids are in the second statement that looks for ids.
func TestBulkOfRecordAtFindsEachKnownID(t *testing.T) {
	t.Parallel()
	const events = 520
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetOutbox)
		box, later := newBox(t, db, newFake()), time.Now().Add(time.Hour)
		recordAt := func(when time.Time, events ...event.Event) error {
			return box.InTx(t.Context(), func(tx *sql.Tx) error { return box.RecordAt(t.Context(), tx, notes, when, events...) })
		}
		a, b := keyed("a", events), keyed("b", events)
		record(t, box, a[515], a[517])
		if err := recordAt(later, a...); !errors.Is(err, outbox.ErrIDUsed) || !strings.Contains(fmt.Sprint(err), `event 516: id "a-516"`) {
			t.Errorf("got %v, want ErrIDUsed for event 516", err)
		}
		check(t, recordAt(later, b[515], b[517]))
		check(t, recordAt(time.Time{}, b...))
		if n := count(t, db, "partition_key = 'b'"); n != events-2 || count(t, db, "event_id IN ('b-516', 'b-518')") != 0 {
			t.Errorf("%d pending rows, want all but the two scheduled events", n)
		}
	})
}

// odd is an event with characters that mean something in an array.
type odd struct {
	Key, Text string
}

func (odd) EventType() string      { return "odd" }
func (e odd) PartitionKey() string { return e.Key }

type oddVersioned struct{ odd }

func (oddVersioned) EventType() string        { return "odd.versioned" }
func (oddVersioned) AggregateVersion() uint64 { return math.MaxUint64 }

// On PostgreSQL a bulk travels in arrays, and a single event does not.
func TestBulkOnPostgresWritesTheSameRowsWithFourteenArgumentsAtMost(t *testing.T) {
	t.Parallel()
	d := dialecttest.Postgres(t)
	db := d.Migrated(t, dialect.SetOutbox)
	box, topic := newBox(t, db, newFake()), event.NewTopic("odd", odd{}, oddVersioned{})
	var events []event.Event
	for n, text := range []string{"", "NULL", `"`, `\`, `\"`, "{a,b}", " a ", "'", "$1", "ü😀"} {
		events = append(events, odd{text, strings.Repeat(text, n)}, oddVersioned{odd{"key " + text, text}})
	}
	ctx := event.WithHeader(t.Context(), "tenant", `a"b\c`)
	tx := &countingTx{Tx: begin(t, db)}
	for _, e := range events {
		check(t, box.Record(ctx, tx, topic, e))
	}
	check(t, box.Record(ctx, tx, topic, events...))
	check(t, box.RecordAt(ctx, tx, topic, time.Now().Add(time.Hour), events...))
	check(t, tx.Commit())
	if tx.mostArgs > 14 {
		t.Errorf("a statement has %d arguments", tx.mostArgs)
	}
	const content = `SELECT string_agg(CAST((source, topic, type, schema_version, content_type, partition_key, aggregate_version, payload, metadata,
  CASE WHEN partition_key <> '' THEN shard END) AS text), E'\n' ORDER BY seq) FROM seambus_outbox WHERE seq > $1 AND seq <= $2`
	var single, bulk string
	check(t, db.QueryRow(content, 0, len(events)).Scan(&single))
	check(t, db.QueryRow(content, len(events), 2*len(events)).Scan(&bulk))
	if bulk != single {
		t.Errorf("the bulk has written\n%s\nwant\n%s", bulk, single)
	}
}
