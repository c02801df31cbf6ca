package outboxstore

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// Floors finds the numbers below which a relay need not search.
type Floors struct{ run *database }

// Except for FinalAbove, these statements are for PostgreSQL only. They let a relay prove that no row
// up to some number is pending, and notice when this proof no longer holds.

const (
	// FloorPause is the time between two tries to raise a floor.
	FloorPause = time.Second
	// FloorFor is how long a relay trusts a floor. It then finds rows that were changed by hand.
	// It finds them at once if that transaction also raises changes in the row 'operator' of
	// seambus_outbox_locks; see [Epoch].
	FloorFor = 5 * time.Minute
)

// Floor says that no row up to Seq is pending while the epoch lasts. The zero Floor says nothing.
type Floor struct {
	Seq   int64
	Epoch Epoch
}

// limit makes a query for the rows after number $2 begin at the floor. The query itself checks the
// epoch, so it cannot return a row and miss an earlier one that an operator has replayed.
func (f Floor) limit(text string, args ...any) (string, []any) {
	if f.Seq == 0 {
		return text, args
	}
	n := len(args)
	after := fmt.Sprintf(`(SELECT greatest($2, CASE WHEN (%s) = ($%d, $%d) THEN CAST($%d AS bigint) END))`, epochOf(`seambus_outbox`), n+1, n+2, n+3)
	return strings.NewReplacer(`{hidden $2}`, after, `$2`, after).Replace(text), append(args, f.Epoch.Numbers, f.Epoch.Operator, f.Seq)
}

// Epoch changes when a row may become pending whose number is not new.
type Epoch struct {
	// Numbers changes when numbers may be given again: after a failover, and when the table is
	// truncated or created again.
	Numbers string
	// Operator changes with each action of an operator, in every release. A replay does not raise
	// the count in the operators' row, but it writes a new version of this row.
	Operator string
}

// epochOf returns the two columns of a table's [Epoch].
func epochOf(table string) string {
	return `concat(` + dialect.ServerID + `, ' ', pg_relation_filenode('` + table + `'), ' ', pg_relation_filenode(` + sequenceOf(table) + `)),
  concat((SELECT xmin FROM seambus_outbox_locks WHERE name = 'operator'))`
}

func sequenceOf(table string) string { return `to_regclass('` + table + `_seq_seq')` }

// TopAbove returns the highest sequence number, or floor if no row is above it.
func (s *Floors) TopAbove(ctx context.Context, floor int64) (top int64, e Epoch, err error) {
	err = s.run.row(ctx, `SELECT coalesce((SELECT max(seq) FROM seambus_outbox WHERE seq > $1), $1), `+epochOf(`seambus_outbox`),
		[]any{floor}, &top, &e.Numbers, &e.Operator)
	return top, e, err
}

// Writers remembers the transactions that could still add a row with a number up to top. So a floor can
// also rise on a busy table, which always has some open transaction.
type Writers struct {
	top   int64
	epoch Epoch
	open  []string
}

// Final returns a number up to which no transaction can add a row to the outbox, or zero. It is the
// top of this call or of an earlier one with w. The number top must have been taken before the call.
func (s *Floors) Final(ctx context.Context, w *Writers, top int64, e Epoch) (int64, error) {
	return s.final(ctx, `seambus_outbox`, w, top, e)
}

// FinalAbove is [Floors.Final] for the numbers above after, on any server. MySQL shows its locks only to
// privileged users. There a dirty read finds the lowest pending row of the topics, whether it is committed or not.
func (s *Floors) FinalAbove(ctx context.Context, w *Writers, topics TopicFilter, after, top int64) (final int64, err error) {
	if s.run.Name() == dialect.Postgres {
		return s.Final(ctx, w, top, Epoch{})
	}
	tx, err := s.run.bounded.Pool.Begin(ctx, sql.LevelReadUncommitted)
	if err != nil {
		return 0, err
	}
	defer func() { tx.End(err) }()
	text, args := topics.after(head, `SELECT coalesce(min(seq) - 1, $2)`+head+` AND seq > $1 AND seq <= $2`, []any{after, top})
	err = tx.Do(func(ctx context.Context) error { return s.run.Row(ctx, tx.SQL, text, args...).Scan(&final) })
	return final, err
}

// final reads the locks of a table. An INSERT takes its lock before it takes a number, and keeps it
// until its rows are visible. A prepared transaction may have had any name before. If the sequence
// has a cache, any session may have an unused number.
func (s *Floors) final(ctx context.Context, table string, w *Writers, top int64, e Epoch) (final int64, err error) {
	open, err := collect(ctx, s.run, dbpool.Column[string], `SELECT CASE WHEN pid IS NULL THEN 'unknown' ELSE virtualtransaction END
FROM pg_locks WHERE relation = CAST('`+table+`' AS regclass) AND mode = 'RowExclusiveLock'
  AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
UNION ALL SELECT 'unknown' FROM pg_sequence WHERE seqcache > 1 AND seqrelid = `+sequenceOf(table))
	stillOpen := slices.ContainsFunc(open, func(name string) bool { return name == "unknown" || slices.Contains(w.open, name) })
	switch {
	case err != nil, stillOpen:
		return 0, err
	case len(open) == 0:
		final = top
	case e == w.epoch:
		final = min(w.top, top)
	}
	*w = Writers{top, e, open}
	return final, nil
}

// manyBlocks is how many blocks of a table the search for one row must read before a floor is worth its cost.
const manyBlocks = 10

// counted puts an expression between two columns, whose difference is the number of blocks that it has
// read of a table. On other databases both are zero.
func counted(table, expression string) string {
	count := `{sqlite 0}{mysql 0}{postgres pg_stat_get_xact_blocks_fetched(CAST('` + table + `' AS regclass))}`
	return count + `, ` + expression + `, ` + count
}

// KeepsOldRows reports whether a read from the lowest number passes many rows that are no longer pending.
// It searches twice, because the first search removes the index entries that no snapshot needs.
func (s *Floors) KeepsOldRows(ctx context.Context) (bool, error) {
	const first = `(SELECT min(seq)` + head + `)`
	var before, after int64
	err := s.run.row(ctx, `SELECT `+first+`, `+counted(`seambus_outbox`, first), nil, new(any), &before, new(any), &after)
	return after-before >= manyBlocks, err
}
