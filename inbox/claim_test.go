package inbox_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/dialect"
	"github.com/seambus/seambus/internal/dialect/dialecttest"
)

func TestPlanForAnEmptyTableFindsParkedEventsByID(t *testing.T) {
	t.Parallel()
	db := dialecttest.Postgres(t).Migrated(t, dialect.SetInbox)
	db.SetMaxOpenConns(1)
	// Of two indexes with the same cost the planner takes the newer one.
	mustExec(t, db, `CREATE INDEX newer ON seambus_parked (grp, source, event_id); ANALYZE seambus_parked`)
	in, err := inbox.New(db)
	if err != nil {
		t.Fatal(err)
	}
	for i := range 20 { // a session keeps a plan after five calls
		var msgs []*message.Message
		for key := range 1 + i%2 {
			msgs = append(msgs, deliver(keyed(event.NewID(), fmt.Sprint(key))))
		}
		noError(t, in.Batch(t.Context(), group, msgs, func(ctx context.Context, _ []*message.Message) error {
			var scans int
			err := inbox.Tx(ctx).QueryRowContext(ctx, `SELECT pg_stat_get_xact_numscans(CAST('seambus_parked_id' AS regclass))`).Scan(&scans)
			if scans < len(msgs) {
				t.Errorf("the claim of %d events has used the index on ids %d times", len(msgs), scans)
			}
			return err
		}))
	}
}
