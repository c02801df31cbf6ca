package inboxstore

import (
	"context"
	"database/sql"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/header"
)

// unread is a discarded letter without a source; see unreadable.go.
type unread struct {
	key     string
	headers message.Metadata
}

// notDiscarded returns the events of a backfill that have no such letter.
func (s *Backfills) notDiscarded(ctx context.Context, tx *sql.Tx, b *Backfill, events []*Parked) (rest []*Parked, err error) {
	var ids []string
	for _, p := range events {
		ids = append(ids, p.ID, SecondID(p.ID, p.Source))
	}
	letters, err := s.discardedUnread(ctx, tx, b, ids)
	for i := 0; i < len(events) && err == nil; i++ {
		p := events[i]
		first, found := letters[p.ID]
		_, second := letters[ids[2*i+1]]
		switch {
		case second, found && len(first.headers) > 0 && first.headers[header.Source] == p.Source:
		case !found, len(first.headers) > 0, first.key != p.Key:
			rest = append(rest, p)
		default:
			var handled bool
			if handled, err = s.ids.Handled(ctx, tx, p.Event()); err == nil && !handled {
				err = s.parked.skip(ctx, tx, p.Event(), p.Source)
			}
		}
	}
	return rest, err
}

func (s *Backfills) discardedUnread(ctx context.Context, tx *sql.Tx, b *Backfill, ids []string) (map[string]unread, error) {
	q := new(dialect.Query)
	// coalesce hides the other columns from their indexes.
	q.Add(`SELECT event_id, partition_key, metadata FROM seambus_parked {index seambus_parked_id}
WHERE coalesce(grp = ? AND topic = ? AND source IN ('', ?) AND state = 'discarded', false) AND `, b.Group, b.Topic, sourceFor("", b.Topic))
	q.In(`event_id`, ids)
	letters := make(map[string]unread)
	return letters, s.Rows(ctx, tx, func(rows *sql.Rows) error {
		var id, lane, text string
		if err := rows.Scan(&id, &lane, &text); err != nil {
			return err
		}
		md, err := decodeMetadata(text)
		letters[id] = unread{keyOfLane(lane), md}
		return err
	}, q.String(), q.Args...)
}
