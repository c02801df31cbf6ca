package inboxstore

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// Keep parks an event whose claim in tx was [Stale]. Its id stays, so every release drops its copies.
func (s *Store) Keep(ctx context.Context, tx *sql.Tx, p *Parked, v Version) error {
	p.StaleVersion = fmt.Sprintf("%020d", v.Number)
	return s.appendStale(ctx, tx, p)
}

// appendStale parks p with its StaleVersion. It takes over a copy that was parked meanwhile, because
// the replay would drop that copy as a duplicate.
func (s *Store) appendStale(ctx context.Context, tx *sql.Tx, p *Parked) error {
	if err := s.Append(ctx, tx, p); err != nil {
		return err
	}
	_, err := s.Exec(ctx, tx, `UPDATE seambus_parked SET state = $6, stale_version = $7, reason = $8, revision = revision + 1
WHERE `+isParkedEvent+` AND (state = $6 OR `+Keep.allowed()+`)`, append(p.Event().rowArgs(), p.State, p.StaleVersion, p.Reason)...)
	return err
}

// StaleInOrder returns the sequences of the stale events that match f, those of each key in the order
// of their versions.
func (s *Store) StaleInOrder(ctx context.Context, f *Filter, after int64) ([]int64, error) {
	q := new(dialect.Query)
	q.Add(`SELECT seq FROM seambus_parked WHERE seq > ?`, after)
	f.where(q, everyColumn, "")
	q.Add(` ORDER BY stale_version, seq`)
	return dbpool.Collect(ctx, s.slow, s.db, dbpool.Column[int64], q.String(), q.Args...)
}

// apply moves a stale event to the end of its lane. p must have its payload.
func (s *Store) apply(ctx context.Context, tx *sql.Tx, p *Parked) error {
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
func (s *Store) DeleteStale(ctx context.Context, q dialect.Querier, sequence int64) (bool, error) {
	return s.change(ctx, q, `DELETE FROM seambus_parked WHERE seq = $1 AND `+Expire.allowed(), sequence)
}

// claimApplied ends the claim of an event in [StateApplying]. It never lowers the key's version.
// inserted says whether the claim has inserted the id.
func (s *Store) claimApplied(ctx context.Context, tx *sql.Tx, e Event, inserted bool) (c Claim, err error) {
	if !inserted { // old tables may have the id of a copy that was dropped as stale
		dropped, err := s.change(ctx, tx, `UPDATE seambus_inbox SET stale = 0 WHERE `+isEvent+` AND stale = 1`, e.Group, e.Source, e.ID, e.Topic)
		if err != nil || !dropped {
			return Duplicate, err
		}
	}
	if e.Version.Known && e.Key != "" { // the group may have forgotten the version
		_, err = s.Exec(ctx, tx, advanceText(s.Name()), e.Group, e.Topic, e.Key, s.version(e.Version))
	}
	return Claimed, err
}

// claimForgotten claims a copy of an event in [StateStaleForgotten], and deletes the parked event.
func (s *Store) claimForgotten(ctx context.Context, tx *sql.Tx, e Event, sequence int64) (Claim, error) {
	if inserted, err := s.insertID(ctx, tx, e, 0); err != nil || !inserted {
		return Duplicate, err
	}
	switch deleted, err := s.DeleteStale(ctx, tx, sequence); {
	case err != nil:
		return refused, err
	case !deleted:
		return refused, ErrParked
	}
	return s.advanceTo(ctx, tx, e)
}

// deleteForgotten deletes a parked event in [StateStaleForgotten], so that a copy can be parked.
func (s *Store) deleteForgotten(ctx context.Context, q dialect.Querier, e Event) (bool, error) {
	r, err := s.find(ctx, q, e, s.latest())
	if err != nil || r.State != StateStaleForgotten {
		return false, err
	}
	return s.DeleteStale(ctx, q, r.Sequence)
}

// LanesLeftApplying returns the lanes of a group that have events in [StateApplying] and no replay.
func (s *Store) LanesLeftApplying(ctx context.Context, group string) ([]Lane, error) {
	return dbpool.Collect(ctx, s.slow, s.db, func(rows *sql.Rows) (l Lane, err error) {
		err = rows.Scan(&l.Group, &l.Topic, &l.Key)
		return l, err
	}, `SELECT DISTINCT p.grp, p.topic, p.partition_key FROM seambus_parked p WHERE p.grp = $1 AND p.state = 'applying' AND NOT EXISTS (
  SELECT 1 FROM seambus_held h WHERE h.grp = p.grp AND h.topic = p.topic AND h.partition_key = p.partition_key)`, group)
}
