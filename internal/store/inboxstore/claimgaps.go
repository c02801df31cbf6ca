package inboxstore

import (
	"context"
	"database/sql"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
)

// connPatience is how long claimBesideGaps waits for a second connection.
const connPatience = 100 * time.Millisecond

// claimBesideGaps is claimNew for [Store.LocksGaps]. It reads on a second connection, because
// otherwise no dead letter could be stored while the handler runs. It reads in the transaction if
// the pool has no free connection.
func (s *Claims) claimBesideGaps(ctx context.Context, tx *sql.Tx, e Event) (Claim, error) {
	if inserted, err := s.ids.insertID(ctx, tx, e, 0); err != nil || !inserted {
		return Duplicate, err
	}
	q, lock := dialect.Querier(tx), s.latest()
	if !s.Pool.Connections().Full() {
		soon, cancel := context.WithTimeout(ctx, connPatience)
		defer cancel()
		if conn, err := s.db.Conn(soon); err == nil {
			defer func() { _ = conn.Close() }() // returns it to the pool
			// If the time ends at the last moment of a login, the driver returns a closed connection.
			if soon.Err() == nil {
				q, lock = conn, ""
			}
		}
	}
	var parked, held, same bool
	text := `SELECT EXISTS (` + parkedRow + lock + `), EXISTS (` + heldRow + lock + `), $7` + answers
	if err := s.Row(ctx, q, text, e.claimArgs()...).Scan(&parked, &held, &same); err != nil {
		return refused, err
	}
	if !same { // the second connection may lead to a replica
		if err := s.CheckServer(ctx, tx, e.Server); err != nil {
			return refused, err
		}
	}
	if parked || held && e.Key != "" {
		return refused, s.ids.deleteID(ctx, tx, e)
	}
	return s.advanceTo(ctx, tx, e)
}
