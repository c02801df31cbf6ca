package sqllog

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/events/metadata"
	"github.com/seambus/seambus/transport"
)

var _ transport.Peeker = (*Transport)(nil)

const (
	peekPage = 2000
	// A group without positions begins at the oldest message.
	peekRanges = `SELECT p.part, coalesce((SELECT o.position FROM seambus_log_positions o WHERE o.topic = p.topic AND o.part = p.part AND o.grp = $2),
  (SELECT min(m.position) FROM seambus_log m WHERE m.topic = p.topic AND m.part = p.part), {end}), {end}
FROM seambus_log_partitions p WHERE p.topic = $1`
	peekMessages = `SELECT message_uuid, metadata FROM seambus_log {by key} WHERE topic = $1 AND part = $2 AND position >= $3 AND position < $4
ORDER BY position`
)

// Peek reads the messages from the group's stored positions on, without their payloads; see
// [transport.Peeker].
func (t *Transport) Peek(ctx context.Context, topic, group string, see func(*message.Message)) error {
	type unread struct{ part, from, to int64 }
	var ranges []unread
	err := t.store.rows(ctx, func(r *sql.Rows) error {
		var u unread
		err := r.Scan(&u.part, &u.from, &u.to)
		ranges = append(ranges, u)
		return err
	}, peekRanges, topic, group)
	show := func(r *sql.Rows) error {
		var uuid, text string
		if err := r.Scan(&uuid, &text); err != nil {
			return err
		}
		msg := message.NewMessage(uuid, nil)
		msg.Metadata, _ = metadata.Decode(text) // one unreadable message must not hide the others
		see(msg)
		return nil
	}
	for _, u := range ranges {
		for from := u.from; from < u.to && err == nil; from += peekPage {
			err = t.store.rows(ctx, show, peekMessages, topic, u.part, from, from+peekPage)
		}
	}
	if err != nil {
		return fmt.Errorf("sql: peek at topic %q for group %q: %w", topic, group, err)
	}
	return nil
}
