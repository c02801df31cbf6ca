package sagastore

import (
	"context"
	"database/sql"
	"encoding/json"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/safetext/errtext"
)

// Hasten moves the deadlines and the early events of all instances back by d, as if that time had passed.
// It is for the test kit. A deadline that is due stays: it would pass the parked events for which it waits.
func (s *Store) Hasten(ctx context.Context, d time.Duration) error {
	all, err := dbpool.Collect(ctx, s.run, s.db, func(rows *sql.Rows) (i Instance, err error) {
		err = rows.Scan(&i.Saga, &i.ID)
		return i, err
	}, `SELECT saga, id FROM seambus_sagas WHERE status <> $1`, string(Finished))
	for k := 0; k < len(all) && err == nil; k++ {
		err = s.locked(ctx, all[k].Saga, all[k].ID, func(ctx context.Context, tx dialect.Querier, i *Instance) error {
			for name, deadline := range i.Deadlines {
				if deadline.At.After(time.Now()) {
					deadline.At = deadline.At.Add(-d)
					i.Deadlines[name] = deadline
				}
			}
			for _, early := range i.Early {
				if !early.Envelope.Time.IsZero() {
					early.Envelope.Time = early.Envelope.Time.Add(-d)
				}
			}
			details, err := json.Marshal(&i.Details) //nolint:musttag // the names of Envelope's fields are released API
			if err == nil {
				_, err = s.run.Exec(ctx, tx, `UPDATE seambus_sagas SET details = $3`+byKey, i.ID, i.Saga, errtext.ASCIIJSON(details))
			}
			return err
		})
	}
	return err
}
