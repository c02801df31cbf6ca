package inboxstore

import (
	"context"
	"database/sql"
	"maps"
	"slices"

	"github.com/seambus/seambus/internal/db/dialect"
)

// Locked reports whether another transaction has locked the row of one of the events. It does not
// wait for that transaction. For one event the answer is exact. For several events MySQL may also read
// other rows, if the table has only a few, so Locked may return true although the events are free.
//
// Locked is only for MySQL. PostgreSQL does not show rows that are not committed.
func (s *Claims) Locked(ctx context.Context, tx *sql.Tx, all []Event) (bool, error) {
	bySource, topics := make(map[string][]string), make([]string, 0, len(all))
	for _, e := range all {
		bySource[e.Source], topics = append(bySource[e.Source], e.ID), append(topics, e.Topic)
	}
	q := new(dialect.Query)
	q.Add(`SELECT count(*) FROM seambus_inbox {index seambus_inbox_event} WHERE grp = ? AND `, all[0].Group)
	q.In(`topic`, slices.Compact(topics))
	or := ` AND (`
	for _, source := range slices.Sorted(maps.Keys(bySource)) { // one list for all sources would make MySQL search for each id under each source
		q.Add(or+`source = ? AND `, source)
		q.In(`event_id`, bySource[source])
		or = ` OR `
	}
	q.Add(`)`)
	q.Add(` FOR UPDATE NOWAIT`)
	query := s.Once(q.String())
	// With MariaDB, the driver's Exec of a prepared SELECT may never return.
	err := s.scanOnce(ctx, tx, query, q.Args, new(int))
	if dialect.TroubleOf(err) == dialect.Locked {
		return true, nil
	}
	return false, err
}
