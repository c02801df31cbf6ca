package inboxstore

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/seambus/seambus/internal/db/dialect"
)

// Keep parks an event whose claim in tx was [Stale]. Its id stays, so every release drops its copies.
func (s *ParkedEvents) Keep(ctx context.Context, tx *sql.Tx, p *Parked, v Version) error {
	p.StaleVersion = fmt.Sprintf("%020d", v.Number)
	return s.appendStale(ctx, tx, p)
}

// appendStale parks p with its StaleVersion. It takes over a copy that was parked meanwhile, because
// the replay would drop that copy as a duplicate.
func (s *ParkedEvents) appendStale(ctx context.Context, tx *sql.Tx, p *Parked) error {
	if err := s.Append(ctx, tx, p); err != nil {
		return err
	}
	_, err := s.Exec(ctx, tx, `UPDATE seambus_parked SET state = $6, stale_version = $7, reason = $8, revision = revision + 1
WHERE `+isParkedEvent+` AND (state = $6 OR `+Keep.allowed()+`)`, append(p.Event().rowArgs(), p.State, p.StaleVersion, p.Reason)...)
	return err
}

// apply moves a stale event to the end of its lane. p must have its payload.
func (s *ParkedEvents) apply(ctx context.Context, tx *sql.Tx, p *Parked) error {
	if _, err := s.Exec(ctx, tx, `DELETE FROM seambus_inbox WHERE `+isEvent+` AND stale = 1`, p.Group, p.Source, p.ID, p.Topic); err != nil {
		return err
	}
	if _, err := s.DeleteStale(ctx, tx, p.Sequence); err != nil {
		return err
	}
	moved := *p
	moved.Sequence, moved.State = 0, string(Apply.To())
	return s.appendStale(ctx, tx, &moved)
}

// DeleteStale deletes a stale event. It returns false if the event has another state by now.
func (s *ParkedEvents) DeleteStale(ctx context.Context, q dialect.Querier, sequence int64) (bool, error) {
	return s.change(ctx, q, `DELETE FROM seambus_parked WHERE seq = $1 AND `+Expire.allowed(), sequence)
}

// deleteForgotten deletes a parked event in [StateStaleForgotten], so that a copy can be parked.
func (s *ParkedEvents) deleteForgotten(ctx context.Context, q dialect.Querier, e Event) (bool, error) {
	r, err := s.find(ctx, q, e, s.latest())
	if err != nil || r.State != StateStaleForgotten {
		return false, err
	}
	return s.DeleteStale(ctx, q, r.Sequence)
}
