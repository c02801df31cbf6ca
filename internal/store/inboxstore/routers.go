package inboxstore

import (
	"context"
	"database/sql"
	"errors"

	"github.com/seambus/seambus/internal/db/dialect"
)

// Routers stores which handler of a plain router uses a group, and the messages that it returns.
type Routers struct{ run *database }

// Owner is the handler of a Watermill router that stores its ids under a subscription.
type Owner struct {
	Handler string
	// Since is when the subscription got its first owner.
	Since Moment
}

// Moment divides the ids into earlier and later ones. The sequence alone would not do, because
// SQLite and restored databases use sequences again. The zero Moment is before all ids.
type Moment struct{ Sequence, Micros int64 }

// LastSequence returns the sequence of the latest id, or zero.
func (s *Routers) LastSequence(ctx context.Context) (sequence int64, err error) {
	err = s.run.Row(ctx, s.run.db, `SELECT coalesce(max(seq), 0) FROM seambus_inbox`).Scan(&sequence)
	return sequence, err
}

// LockOwner locks and returns the owner of sub. If sub has none, handler becomes its owner, and the ids
// up to lastSequence are the earlier ones.
func (s *Routers) LockOwner(ctx context.Context, tx *sql.Tx, sub Subscription, handler string, lastSequence int64) (Owner, error) {
	_, err := s.run.Exec(ctx, tx, `INSERT INTO seambus_handlers (grp, topic, handler, last_seq, began_at)
VALUES ($1, $2, $3, $4, `+dialect.NowMicros+`)
ON CONFLICT (grp, topic) DO UPDATE SET last_seq = seambus_handlers.last_seq`, sub.Group, sub.Topic, handler, lastSequence)
	if err != nil {
		return Owner{}, err
	}
	owner, _, err := s.Owner(ctx, tx, sub)
	return owner, err
}

// Owner returns the owner of sub, and whether it has one.
func (s *Routers) Owner(ctx context.Context, tx *sql.Tx, sub Subscription) (o Owner, found bool, err error) {
	err = s.run.Row(ctx, tx, `SELECT handler, last_seq, began_at FROM seambus_handlers WHERE grp = $1 AND topic = $2`,
		sub.Group, sub.Topic).Scan(&o.Handler, &o.Since.Sequence, &o.Since.Micros)
	if errors.Is(err, sql.ErrNoRows) {
		return o, false, nil
	}
	return o, err == nil, err
}

// RenameOwner gives the owner of sub another name.
func (s *Routers) RenameOwner(ctx context.Context, tx *sql.Tx, sub Subscription, handler string) error {
	_, err := s.run.Exec(ctx, tx, `UPDATE seambus_handlers SET handler = $3 WHERE grp = $1 AND topic = $2`, sub.Group, sub.Topic, handler)
	return err
}

// HandledBefore reports whether the id of e was stored before a moment.
func (s *Routers) HandledBefore(ctx context.Context, tx *sql.Tx, e Event, m Moment) (handled bool, err error) {
	if m.Sequence == 0 {
		return false, nil
	}
	err = s.run.Row(ctx, tx, `SELECT EXISTS (SELECT 1 FROM seambus_inbox WHERE `+isEvent+` AND seq <= $5 AND {micros handled_at} <= $6)`,
		e.Group, e.Source, e.ID, e.Topic, m.Sequence, m.Micros).Scan(&handled)
	return handled, err
}

// KeepReturned stores with the id of e the messages that its handler has returned.
func (s *Routers) KeepReturned(ctx context.Context, tx *sql.Tx, e Event, messages []byte) error {
	_, err := s.run.Exec(ctx, tx, `UPDATE seambus_inbox SET returned = $5 WHERE `+isEvent, e.Group, e.Source, e.ID, e.Topic, messages)
	return err
}

// Returned returns what [Routers.KeepReturned] has stored for e, or nothing.
func (s *Routers) Returned(ctx context.Context, e Event) (messages []byte, err error) {
	err = s.run.Row(ctx, s.run.db, `SELECT returned FROM seambus_inbox WHERE `+isEvent, e.Group, e.Source, e.ID, e.Topic).Scan(&messages)
	if errors.Is(err, sql.ErrNoRows) {
		return nil, nil
	}
	return messages, err
}

// HasReturned reports whether [Routers.KeepReturned] has stored something for e.
func (s *Routers) HasReturned(ctx context.Context, tx *sql.Tx, e Event) (stored bool, err error) {
	err = s.run.Row(ctx, tx, `SELECT EXISTS (SELECT 1 FROM seambus_inbox WHERE `+isEvent+` AND returned IS NOT NULL)`,
		e.Group, e.Source, e.ID, e.Topic).Scan(&stored)
	return stored, err
}

// DropReturned deletes what [Routers.KeepReturned] has stored for e.
func (s *Routers) DropReturned(ctx context.Context, tx *sql.Tx, e Event) error {
	_, err := s.run.Exec(ctx, tx, `UPDATE seambus_inbox SET returned = NULL WHERE `+isEvent, e.Group, e.Source, e.ID, e.Topic)
	return err
}
