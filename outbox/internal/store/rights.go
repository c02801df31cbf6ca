package store

import (
	"context"

	"github.com/seambus/seambus/internal/dialect"
)

// denied says what the database user may not do. To schedule an event, a user needs rights only to the
// table that gets its row. So the store leaves out checks and guards that need further rights.
type denied struct{ readOutbox, readScheduled, guards bool }

// probeRights asks in advance, because on PostgreSQL an error ends the caller's transaction. It changes
// nothing.
func (s *Store) probeRights(ctx context.Context) (d denied) {
	if !s.Shared() {
		return d
	}
	refuses := func(text string) bool {
		_, err := s.Exec(ctx, s.db, text+` WHERE 1 = 0`)
		return dialect.TroubleOf(err) == dialect.Denied
	}
	d.readOutbox = refuses(`SELECT event_id, topic FROM seambus_outbox`)
	d.readScheduled = refuses(`SELECT event_id, topic FROM seambus_outbox_scheduled`)
	d.guards = s.Name() == dialect.MySQL && (d.readScheduled || refuses(`DELETE FROM seambus_outbox_scheduled`))
	return d
}
