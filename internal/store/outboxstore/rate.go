package outboxstore

import (
	"context"
	"database/sql"
	"time"
)

// Recorded looks at the latest rows, limit at most. It returns their number, how many of them were
// recorded in the time within before now, and the age of the oldest. Rows are numbered roughly in the
// order of their times, so no index on the time is necessary.
func (s *History) Recorded(ctx context.Context, limit int, within time.Duration) (rows, recent int, oldest time.Duration, err error) {
	var until sql.NullInt64
	err = s.run.Row(ctx, s.run.db, `SELECT count(*), coalesce(sum(recent), 0), {until min(created_at)} FROM (
  SELECT created_at, CASE WHEN created_at >= {ago $1} THEN 1 ELSE 0 END AS recent FROM seambus_outbox ORDER BY seq DESC LIMIT $2) latest`,
		within.Microseconds(), limit).Scan(&rows, &recent, &until)
	return rows, recent, -time.Duration(until.Int64) * time.Microsecond, err
}
