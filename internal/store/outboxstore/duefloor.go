package outboxstore

import (
	"cmp"
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
)

// While an old snapshot is open, PostgreSQL keeps each scheduled event that is moved or cancelled, and a
// search for the next due event passes all of them. So each search counts its blocks. If they are many,
// later searches begin at a floor, and end at a horizon shortly after the present.

const (
	scheduledTable = `seambus_outbox_scheduled`
	horizon        = `10000000` // microseconds
	newestMost     = `1000`     // with so many events above the floor's number, a search does without the floor
	longAgo        = `-9223372036854775807`
)

// dueFloor says that no event with a number up to Seq is due before at, and that no open transaction
// can add one. An event that is scheduled again gets a new number. The floor depends on no clock and no lease.
type dueFloor struct {
	Floor

	at    int64
	until time.Time // see FloorFor
}

// earliest returns an expression for a time before which no event is due, and adds its arguments to args.
func (f dueFloor) earliest(args ...any) (string, []any) {
	n := len(args)
	return fmt.Sprintf(`(SELECT CASE WHEN (%s) = ($%d, $%d) AND count(*) < `+newestMost+` THEN least($%d, min(due_at)) ELSE `+longAgo+` END
  FROM (SELECT due_at FROM seambus_outbox_scheduled WHERE seq > {hidden $%d} {noscan seq} ORDER BY seq LIMIT `+newestMost+`) AS newest)`,
		epochOf(scheduledTable), n+1, n+2, n+3, n+4), append(args, f.Epoch.Numbers, f.Epoch.Operator, f.at, f.Seq)
}

// next is like earliest, for the next due time. With a floor it is at most the horizon.
func (f dueFloor) next(args ...any) (string, []any) {
	if f.Seq == 0 {
		return `(SELECT min(due_at) FROM seambus_outbox_scheduled)`, args
	}
	earliest, args := f.earliest(args...)
	return `(WITH horizon AS MATERIALIZED (SELECT ` + now + ` + ` + horizon + ` AS at)
  SELECT coalesce((SELECT due_at FROM seambus_outbox_scheduled WHERE due_at >= ` + earliest + ` AND due_at < horizon.at
    ORDER BY due_at LIMIT 1), at) FROM horizon)`, args
}

// newest returns a query for a number that no event exceeds so far, and that later events do exceed.
func (f dueFloor) newest() (string, []any) {
	const highest = `SELECT coalesce(max(seq), 0) FROM seambus_outbox_scheduled`
	if f.Seq == 0 {
		return highest, nil
	}
	return `SELECT CASE WHEN (` + epochOf(scheduledTable) + `) = ($1, $2) THEN greatest($3, (` + highest + ` WHERE seq > {hidden $3}))
  ELSE (` + highest + `) END`, []any{f.Epoch.Numbers, f.Epoch.Operator, f.Seq}
}

// dueSearches is what the searches of a store share.
type dueSearches struct {
	mu     sync.Mutex
	latest dueFloor
	costly int // searches in a row that have read many blocks
}

func (d *dueSearches) floor() dueFloor {
	d.mu.Lock()
	defer d.mu.Unlock()
	if time.Now().After(d.latest.until) {
		return dueFloor{}
	}
	return d.latest
}

func (d *dueSearches) setFloor(f dueFloor) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.latest, d.costly = f, 0
}

func (d *dueSearches) count(blocks int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.costly++
	if blocks < manyBlocks {
		d.costly = 0
	}
}

// searchDue returns the result of [DueEvents.Next]. Its query begins with text, which may have other columns.
func (s *DueEvents) searchDue(ctx context.Context, text string, args []any, into ...any) (time.Time, error) {
	var due sql.NullInt64
	var before, after int64
	next, args := s.searches.floor().next(args...)
	err := s.row(ctx, text+counted(scheduledTable, next+` - `+now), args, append(into, &before, &due, &after)...)
	s.searches.count(after - before)
	return inIf(due), err
}

// FloorIsLow reports whether the searches for due events need [DueEvents.RaiseFloor]. One costly
// search proves nothing, because it removes the index entries that no snapshot needs.
func (s *DueEvents) FloorIsLow() bool {
	s.searches.mu.Lock()
	defer s.searches.mu.Unlock()
	return s.searches.costly > 1
}

// RaiseFloor lets later searches leave out the events that have gone. It first learns up to which
// number all events are visible, and only then which of them is due first.
func (s *DueEvents) RaiseFloor(ctx context.Context, w *Writers) error {
	top, epoch, err := s.takeNumber(ctx)
	if err != nil {
		return err
	}
	f := s.searches.floor()
	if epoch != f.Epoch || top < f.Seq {
		f = dueFloor{Floor: Floor{Epoch: epoch}, until: time.Now().Add(FloorFor)}
	}
	final, err := s.floors.final(ctx, scheduledTable, w, top, epoch)
	if err != nil || max(f.Seq, final) == 0 {
		return err
	}
	next, args := f.next()
	if err := s.row(ctx, `SELECT coalesce(`+next+`, `+never+`)`, args, &f.at); err != nil {
		return err
	}
	f.Seq = max(f.Seq, final)
	s.searches.setFloor(f)
	return nil
}

var errRollBack = errors.New("roll back")

// takeNumber returns a number above those of all scheduled events so far. It inserts a row and rolls
// back, because the newest events may have gone, and a relay needs no right to read the sequence.
func (s *DueEvents) takeNumber(ctx context.Context) (seq int64, e Epoch, err error) {
	err = s.tx(ctx, func(ctx context.Context, tx dialect.Querier) error {
		return cmp.Or(s.Row(ctx, tx, insertOther+`(DEFAULT, $1, '', '', `+otherValues+`) RETURNING seq, `+epochOf(scheduledTable), rand.Text()).
			Scan(&seq, &e.Numbers, &e.Operator), errRollBack)
	})
	if errors.Is(err, errRollBack) {
		err = nil
	}
	return seq, e, err
}
