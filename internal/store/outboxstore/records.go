package outboxstore

import (
	"context"

	"github.com/seambus/seambus/internal/db/dialect"
)

// ByID returns the rows with these event ids, without their payloads. If the state is [Scheduled], it
// returns the scheduled events, and otherwise the other rows.
func (s *Operations) ByID(ctx context.Context, state State, ids []string) ([]Detail, error) {
	q := new(dialect.Query)
	table := tableOf(state.String())
	// Without the hint, MariaDB may read the whole table.
	q.Add(`SELECT ` + detailColumns(state.String(), false) + ` FROM ` + table + ` {mysql FORCE INDEX (` + table + `_event)} WHERE `)
	q.In(`event_id`, ids)
	q.Add(` ORDER BY seq`)
	return s.details(ctx, q)
}

// ListCausedBy is like [Operations.List], and selects only the rows that handlers of the events with these
// ids have recorded.
func (s *Operations) ListCausedBy(ctx context.Context, f Filter, ids []string) ([]Detail, error) {
	q := f.query(detailColumns(f.State, f.Payload), states[f.State])
	for i, id := range ids {
		if i == 0 {
			q.Add(` AND (`)
		} else {
			q.Add(` OR `)
		}
		q.Add(causedBy, inMetadata(id))
	}
	q.Add(`) ORDER BY seq LIMIT ?`, f.Limit)
	return s.details(ctx, q)
}
