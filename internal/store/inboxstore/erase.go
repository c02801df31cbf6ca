package inboxstore

import (
	"context"
	"database/sql"
	"strings"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/events/metadata"
)

// Eraser erases the content of an event from all records of a group.
type Eraser struct {
	*database

	ids     *IDs
	routers *Routers
	parked  *ParkedEvents
	lanes   *Lanes
	audit   *AuditLog
}

// EraseEvent removes all that the group has of an event's content, and writes an entry to the audit.
// p names the event and has no content. If the event may still reach the handler, or the handler's
// messages may be unpublished, EraseEvent does nothing unless unhandled is true.
func (s *Eraser) EraseEvent(ctx context.Context, tx *sql.Tx, p *Parked, unhandled bool, by, why string) (done bool, err error) {
	err = s.parked.Change(ctx, tx, p, EraseUnhandled, func(r Record) error {
		returned, err := s.routers.HasReturned(ctx, tx, p.Event())
		if err != nil {
			return err
		}
		open := returned || EraseUnhandled.AllowedIn(r.State)
		if done = unhandled || !open; !done {
			return nil
		}
		if err := s.eraseTexts(ctx, tx, p, r); err != nil {
			return err
		}
		if err := s.eraseParked(ctx, tx, *p, r); err != nil {
			return err
		}
		var noted bool
		err = s.Row(ctx, tx, `SELECT EXISTS (SELECT 1 FROM seambus_audit WHERE `+isEvent+` AND action = 'erase')`,
			p.Group, p.Source, p.ID, p.Topic).Scan(&noted)
		if err != nil || noted && !open {
			return err
		}
		return s.audit.Note(ctx, tx, by, why, "erase", p.Event(), "")
	})
	return done, err
}

// eraseTexts removes what handlers and operators have written about the event, because it may quote
// the payload.
func (s *Eraser) eraseTexts(ctx context.Context, tx *sql.Tx, p *Parked, r Record) error {
	causes, err := s.causesOfEvent(ctx, tx, p, r)
	for _, cause := range causes {
		if err == nil {
			_, err = s.Exec(ctx, tx, `DELETE FROM seambus_notes WHERE cause = $1`, cause)
		}
	}
	if err == nil {
		_, err = s.Exec(ctx, tx, `UPDATE seambus_audit SET detail = '', why = $5 WHERE `+isEvent+` AND action <> 'erase' {all}`,
			p.Group, p.Source, p.ID, p.Topic, metadata.Erased)
	}
	if err == nil {
		err = s.ids.eraseChecksum(ctx, tx, p)
	}
	if err == nil {
		err = s.routers.DropReturned(ctx, tx, p.Event())
	}
	if err == nil { // the attempts of a message that cannot be read have no source
		_, err = s.Exec(ctx, tx, `DELETE FROM seambus_attempts WHERE grp = $1 AND event_id = $2 AND source IN ($3, $4, $5)`,
			p.Group, p.ID, p.Source, AttemptsSource(p.Source, p.Topic), AttemptsSource("", p.Topic))
	}
	return err
}

// causesOfEvent returns the causes that the event has or had. After a redrive only the audit has
// class and reason, in the form "given up in attempt 3: class: reason".
func (s *Eraser) causesOfEvent(ctx context.Context, tx *sql.Tx, p *Parked, r Record) (causes []string, err error) {
	details, err := dbpool.Collect(ctx, s.Runner, tx, dbpool.Column[string], `SELECT detail FROM seambus_audit WHERE `+isEvent,
		p.Group, p.Source, p.ID, p.Topic)
	if err != nil {
		return nil, err
	}
	for _, detail := range details {
		if parts := strings.SplitN(detail, ": ", 3); len(parts) == 3 {
			causes = append(causes, causesOf(p.Group, p.Topic, p.Type, parts[1], parts[2])...)
		}
	}
	err = s.Rows(ctx, tx, func(rows *sql.Rows) error {
		var stored, kind, class, reason string
		err := rows.Scan(&stored, &kind, &class, &reason)
		causes = append(causes, stored, causeOf(p.Group, p.Topic, kind, class, reason))
		return err
	}, `SELECT coalesce(cause, ''), event_type, class, reason FROM seambus_parked WHERE seq = $1`, r.Sequence)
	return causes, err
}

// eraseParked leaves only the id of a handled event. Any other event becomes a discarded letter
// without content. No release replays that, and it keeps a backfill from parking the event again.
func (s *Eraser) eraseParked(ctx context.Context, tx *sql.Tx, p Parked, r Record) (err error) {
	if r.Sequence != 0 {
		p.Sequence, p.Lane = r.Sequence, r.Lane
		if err := s.lanes.wakeFor(ctx, tx, &p); err != nil { // later events must not wait for this event's delay
			return err
		}
		if _, err := s.Exec(ctx, tx, `DELETE FROM seambus_parked WHERE seq = $1`, r.Sequence); err != nil {
			return err
		}
	}
	if r.State == StateHandled || r.State == StateHandledAndDead {
		return nil
	}
	p.Sequence = 0
	if err := s.parked.Put(ctx, tx, &p); err != nil {
		return err
	}
	if r, err = s.parked.find(ctx, tx, p.Event(), ""); err != nil {
		return err
	}
	p.Sequence = r.Sequence
	return s.parked.Decide(ctx, tx, EraseUnhandled, &p)
}
