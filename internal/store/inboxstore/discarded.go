package inboxstore

import (
	"context"
	"database/sql"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/events/header"
)

// unread is a discarded letter without a source; see unreadable.go.
type unread struct {
	key     string
	headers message.Metadata
}

// notDiscarded returns the events of a backfill that have no such letter. parked has those of their ids under
// which the subscription has parked any event.
func (s *Backfills) notDiscarded(ctx context.Context, tx *sql.Tx, b *Backfill, events []*Parked) (rest []*Parked, parked map[string]bool, err error) {
	var ids []string
	for _, p := range events {
		ids = append(ids, p.ID, SecondID(p.ID, p.Source))
	}
	letters, parked, err := s.discardedUnread(ctx, tx, b, ids)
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
	return rest, parked, err
}

func (s *Backfills) discardedUnread(ctx context.Context, tx *sql.Tx, b *Backfill, ids []string) (map[string]unread, map[string]bool, error) {
	where, args := s.among(parkedByID, toRead, ids, b.Group, b.Topic, sourceFor("", b.Topic))
	letters, parked := make(map[string]unread), make(map[string]bool)
	// coalesce hides the other columns from their indexes.
	return letters, parked, s.Rows(ctx, tx, func(rows *sql.Rows) error {
		var id, lane string
		var text sql.NullString
		err := rows.Scan(&id, &lane, &text)
		if parked[id] = true; err != nil || !text.Valid {
			return err
		}
		md, err := decodeMetadata(text.String)
		letters[id] = unread{keyOfLane(lane), md}
		return err
	}, `SELECT event_id, partition_key, CASE WHEN source IN ('', $3) AND state = 'discarded' THEN metadata END FROM `+parkedByID.from()+where+
		` AND coalesce(grp = $1 AND topic = $2, false)`, args...)
}
