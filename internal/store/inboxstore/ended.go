package inboxstore

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/fate"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/store/scan"
	"github.com/seambus/seambus/transport"
)

// An event that a middleware drops, or that becomes a dead letter outside the inbox, leaves no id: it may
// come again, and must then be handled. During a change of broker the group notes such an end.
//
// A note is a row of seambus_inbox, so it expires and is renamed with the ids, in every release. No event
// finds it, because its id is a digest under endedSource. It is stale, because it stands for no effect.

const endedSource = "seambus:ended"

// endedID returns the id of a note about the copy with this mark. Without a mark it is about the event.
func endedID(e scan.Identity, topic, mark string) string {
	return fmt.Sprintf("%.16x", sha256.Sum256(fmt.Appendf(nil, "%q %q %q %q", topic, e.Source, e.ID, mark)))
}

func identityIn(msg *message.Message) scan.Identity {
	return scan.Identity{Source: msg.Metadata[header.Source], ID: cmp.Or(msg.Metadata[event.MetaID], msg.UUID)}
}

// NoteEnded notes that the group has ended the event of msg. otherCopy is the mark of the event's other
// copy, or empty.
func (r *Routes) NoteEnded(ctx context.Context, s transport.Subscription, msg *message.Message, otherCopy string) error {
	const row = `($1, $2, %s, $3, '', 1, {now})`
	rows, args := fmt.Sprintf(row, `$4`), []any{s.Group, endedSource, s.Topic, endedID(identityIn(msg), s.Topic, "")}
	if otherCopy != "" {
		rows, args = rows+`, `+fmt.Sprintf(row, `$5`), append(args, endedID(identityIn(msg), s.Topic, otherCopy))
	}
	_, err := r.run.Exec(ctx, r.db, `INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, stale, handled_at) VALUES `+rows+unlessKnown, args...)
	return err
}

// ForgetEnded deletes the note with this id.
func (r *Routes) ForgetEnded(ctx context.Context, s transport.Subscription, id string) error {
	_, err := r.run.Exec(ctx, r.db, `DELETE FROM seambus_inbox WHERE `+isEvent, s.Group, endedSource, id, s.Topic)
	return err
}

// EndedName returns the names under which [Routes.Known] finds the note about the copy of msg with this mark.
func (*Routes) EndedName(s transport.Subscription, msg *message.Message, mark string) (source, id string) {
	return endedSource, endedID(identityIn(msg), s.Topic, mark)
}

// LeavesNoIDs reports whether the group is known to end events without their ids.
func (s *GroupReader) LeavesNoIDs(ctx context.Context) (bool, error) {
	var noted bool
	err := s.tables.One(ctx, `SELECT EXISTS (SELECT 1 FROM seambus_inbox WHERE grp = $1 AND source = $2 AND topic = $3)`,
		[]any{s.Group, endedSource, s.Topic}, &noted)
	return noted || s.Facts.OwnLetters, err
}

// AddEnded adds the notes about those events that have no other record.
func (s *GroupReader) AddEnded(ctx context.Context, events []scan.Identity, records map[scan.Identity]Receipt) error {
	var ids []string
	byID := make(map[string]scan.Identity)
	for _, e := range events {
		if records[e].State == "" {
			id := endedID(e, s.Topic, "")
			ids, byID[id] = append(ids, id), e
		}
	}
	if ids == nil {
		return nil
	}
	q := new(dialect.Query)
	s.tables.LookUp(q, `event_id`, ids, `SELECT event_id FROM seambus_inbox {mysql FORCE INDEX (seambus_inbox_event)} WHERE grp = ? AND source = ?`, s.Group, endedSource)
	var id string
	return s.tables.Each(ctx, q.String(), q.Args, []any{&id}, func() { records[byID[id]] = Receipt{State: fate.RecordEnded} })
}
