package sqllog

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/events/metadata"
	"github.com/seambus/seambus/internal/flow/follow"
	"github.com/seambus/seambus/transport"
)

var _ transport.Peeker = (*Transport)(nil)

const (
	peekPage = 2000
	// followPage is lower, because these rows have payloads.
	followPage = 200
	// A group without positions begins at the oldest message.
	peekRanges = `SELECT p.part, coalesce((SELECT o.position FROM seambus_log_positions o WHERE o.topic = p.topic AND o.part = p.part AND o.grp = $2),
  (SELECT min(m.position) FROM seambus_log m WHERE m.topic = p.topic AND m.part = p.part), {end}), {end}
FROM seambus_log_partitions p WHERE p.topic = $1`
	followRanges = `SELECT p.part, 0, {end} FROM seambus_log_partitions p WHERE p.topic = $1 ORDER BY p.part`
	peekMessages = `SELECT message_uuid, metadata, %s FROM seambus_log {by key} WHERE topic = $1 AND part = $2 AND position >= $3 AND position < $4
ORDER BY position`
)

// Peek reads the messages after the group's stored positions, without their payloads; see
// [transport.Peeker].
func (t *Transport) Peek(ctx context.Context, topic, group string, see func(*message.Message)) error {
	ranges, err := t.store.ranges(ctx, peekRanges, topic, group)
	for _, u := range ranges {
		for from := u.from; from < u.to && err == nil; from += peekPage {
			err = t.store.messages(ctx, topic, partRange{u.part, from, from + peekPage}, "NULL", see)
		}
	}
	if err != nil {
		return fmt.Errorf("sql: peek at topic %q for group %q: %w", topic, group, err)
	}
	return nil
}

// partRange is the positions of a partition from one on, and before another.
type partRange struct{ part, from, to int64 }

func (s *store) ranges(ctx context.Context, query string, args ...any) (all []partRange, err error) {
	err = s.rows(ctx, func(r *sql.Rows) error {
		var u partRange
		err := r.Scan(&u.part, &u.from, &u.to)
		all = append(all, u)
		return err
	}, query, args...)
	return all, err
}

// messages passes the messages of a range to see. payload is the column for their payloads.
func (s *store) messages(ctx context.Context, topic string, u partRange, payload string, see func(*message.Message)) error {
	return s.rows(ctx, func(r *sql.Rows) error {
		var uuid, text string
		var data []byte
		if err := r.Scan(&uuid, &text, &data); err != nil {
			return err
		}
		msg := message.NewMessage(uuid, data)
		msg.Metadata, _ = metadata.Decode(text) // one unreadable message must not hide the others
		see(msg)
		return nil
	}, fmt.Sprintf(peekMessages, payload), topic, u.part, u.from, u.to)
}

// hiddenFollower gives the embedded field a name that is not exported.
type hiddenFollower = follow.Hidden

// Follow implements [follow.Follower]. A topic may be missing, because its first message creates it.
func (s *store) Follow(ctx context.Context, topic string) (next follow.Next, stop func(), err error) {
	f := &follower{store: s, topic: topic}
	if _, err := f.findUnread(ctx); err != nil {
		return nil, nil, f.failed(err)
	}
	f.unread = nil
	return f.read, func() {}, nil
}

// follower is one call of Follow. The positions of a partition have no gaps, and are committed in order.
type follower struct {
	store  *store
	topic  string
	ends   map[int64]int64 // by partition, as last seen
	unread []partRange     // before ends
}

// findUnread reads the ends again. lost is true if the log has lost the end of a partition.
func (f *follower) findUnread(ctx context.Context) (lost bool, _ error) {
	ranges, err := f.store.ranges(ctx, followRanges, f.topic)
	if err != nil {
		return false, err
	}
	ends := make(map[int64]int64)
	for _, u := range ranges {
		u.from, ends[u.part] = f.ends[u.part], u.to
		if u.from < u.to {
			f.unread = append(f.unread, u)
		}
		lost = lost || u.from > u.to
	}
	f.ends = ends
	return lost, nil
}

func (f *follower) read(ctx context.Context) (messages []*message.Message, missed bool, err error) {
	if len(f.unread) == 0 {
		missed, err = f.findUnread(ctx)
	}
	for len(f.unread) > 0 && len(messages) == 0 && err == nil {
		page := f.unread[0]
		page.to = min(page.to, page.from+followPage)
		err = f.store.messages(ctx, f.topic, page, "payload", func(msg *message.Message) { messages = append(messages, msg) })
		missed = missed || int64(len(messages)) < page.to-page.from
		f.unread[0].from = page.to
		if page.to == f.unread[0].to {
			f.unread = f.unread[1:]
		}
	}
	if err != nil {
		return nil, false, f.failed(err)
	}
	return messages, missed, nil
}

func (f *follower) failed(err error) error {
	return fmt.Errorf("sql: follow topic %q: %w", f.topic, err)
}
