package sagastore

import (
	"context"
	"database/sql"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// ShortestExpiry is the least time for which an instance waits for its start after its last event.
const ShortestExpiry = 30 * 24 * time.Hour

// hasEarly is true for a row with early events. Inside a JSON string the quotes would be escaped.
const hasEarly = `details LIKE '%"early":[%'`

// expire deletes at most limit instances whose early events no step will get. The audit gets an entry
// for each instance and event. Besides those that never started, old tables can have finished ones with
// early events.
func (s *Store) expire(ctx context.Context, limit int) (n int64, _ error) {
	var expired []Instance
	for _, status := range []Status{Waiting, Finished} {
		err := s.run.Within(dbpool.LongPatience).Rows(ctx, s.db, func(rows *sql.Rows) error {
			var i Instance
			var idle int64
			if err := i.scan(rows.Scan, &i.Saga, &i.ID, &idle); err != nil {
				return err
			}
			over := status == Finished || i.Expiry > 0 && time.Duration(idle)*time.Microsecond >= i.Expiry
			if over && len(expired) < limit {
				expired = append(expired, i)
			}
			return nil
		}, `SELECT `+content+`, saga, id, `+dialect.NowMicros+` - {micros updated_at} FROM seambus_sagas {index seambus_sagas_due}
WHERE `+isDue+` AND `+hasEarly+` AND (status = 'finished' OR updated_at <= {ago $2})`, string(status), ShortestExpiry.Microseconds())
		if err != nil {
			return 0, err
		}
	}
	for k := range expired {
		seen := &expired[k]
		err := s.locked(ctx, seen.Saga, seen.ID, func(ctx context.Context, tx dialect.Querier, i *Instance) error {
			if i.Status != seen.Status || len(i.Early) != len(seen.Early) { // an event has come meanwhile
				return nil
			}
			n++
			return s.deleteWithRecord(ctx, tx, i, "expire", "sweep", "no step got the instance's early events within its retention")
		})
		if err != nil {
			return n, err
		}
	}
	return n, nil
}
