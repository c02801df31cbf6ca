package sagastore

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// Position is the place of an instance in the list of [Store.Running]. Its zero value is before the
// first one.
type Position struct {
	Due      int64 // when the instance is overdue, in microseconds since 1970
	ID, Saga string
}

// Summary describes an instance without its state and its events, which may be private.
type Summary struct {
	Position

	Created time.Time
	// Deadline is the name of the deadline that comes next, at DeadlineAt. It is empty if none is set.
	Deadline   string
	DeadlineAt time.Time
}

// Running returns at most limit open instances after a position. They have the order in which they
// become overdue, so within a saga the oldest is first.
func (s *Store) Running(ctx context.Context, after Position, limit int) ([]Summary, error) {
	return dbpool.Collect(ctx, s.run, s.db, scanSummary, `SELECT {micros due_at}, id, saga, {micros created_at}, details
FROM seambus_sagas {index seambus_sagas_due}
WHERE status = $1 AND due_at >= {time $2} AND (due_at > {time $2} OR id > $3 OR id = $3 AND saga > $4)
ORDER BY due_at, id, saga LIMIT $5`, string(Open), after.Due, after.ID, after.Saga, limit)
}

func scanSummary(rows *sql.Rows) (s Summary, _ error) {
	var created int64
	var text []byte
	if err := rows.Scan(&s.Due, &s.ID, &s.Saga, &created, &text); err != nil {
		return s, err
	}
	var details struct {
		Deadlines map[string]Deadline `json:"deadlines"`
	}
	if err := json.Unmarshal(text, &details); err != nil {
		return s, fmt.Errorf("read the column details: %w", err)
	}
	s.Created = dialect.Time(created)
	for name, d := range details.Deadlines {
		earlier := d.At.Before(s.DeadlineAt) || d.At.Equal(s.DeadlineAt) && name < s.Deadline
		if s.DeadlineAt.IsZero() || earlier {
			s.Deadline, s.DeadlineAt = name, d.At
		}
	}
	return s, nil
}
