package saga

import (
	"context"
	"fmt"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/private"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/internal/store/sagastore"
)

// checkDatabase returns an error if the outbox is certainly not in the inbox's database. Two pools may
// lead to one database, so it asks both. If one does not answer, the service must still start, and warns.
func (r *runner[S]) checkDatabase() error {
	parts := private.Of(r.bus).Parts(r.bus, r.Name+deadlineSuffix, r.Name)
	own, other := parts.Inbox.DB(), r.box.DB()
	if own == other {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), dbpool.Patience)
	defer cancel()
	if parts.Inbox.Dialect() == r.box.Dialect() {
		differ, err := sagastore.Differ(ctx, own, other)
		if err != nil {
			parts.Logger.Warn("cannot check that the saga's outbox is in the inbox's database", "saga", r.Name, "error", errtext.Clean(err))
		}
		if !differ {
			return nil
		}
	}
	return fmt.Errorf("outbox %s is not in the inbox's database: pass an outbox in that database, because a saga step records its events in the inbox's transaction", r.box.Name())
}
