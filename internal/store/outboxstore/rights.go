package outboxstore

import (
	"context"

	"github.com/seambus/seambus/internal/db/dialect"
)

// denied says what the database user may not do. To schedule an event, a user needs rights only to the
// table that gets its row. To cancel one, it needs only SELECT and DELETE. So the store leaves out checks,
// guards and locks that need further rights.
type denied struct{ readOutbox, readScheduled, skip, guards, locks bool }

// probeRights asks in advance, because on PostgreSQL an error ends the caller's transaction. It changes
// nothing.
func (s *Writer) probeRights(ctx context.Context) (d denied) {
	if !s.Shared() {
		return d
	}
	refuses := func(text string) bool {
		_, err := s.Exec(ctx, s.db, text+` WHERE 1 = 0`)
		return dialect.TroubleOf(err) == dialect.Denied
	}
	d.readOutbox = refuses(`SELECT event_id, topic FROM seambus_outbox`)
	d.readScheduled = refuses(`SELECT event_id, topic FROM seambus_outbox_scheduled`)
	d.skip = s.Name() == dialect.MySQL && refuses(`UPDATE seambus_outbox SET event_id = event_id`) // for ON DUPLICATE KEY
	noInsert := refuses(`INSERT INTO seambus_outbox_scheduled (topic) SELECT '' FROM (SELECT 1 AS one) AS x`)
	d.guards = s.Name() == dialect.MySQL && (d.readScheduled || noInsert || refuses(`DELETE FROM seambus_outbox_scheduled`))
	d.locks = noInsert || s.Name() == dialect.MySQL && refuses(`UPDATE seambus_outbox_scheduled SET due_at = 0`)
	return d
}
