package sqllog

import (
	"context"
	"errors"
	"fmt"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/transport"
)

// Incidents returns the stalls of over 30 seconds, and the losses of the last hour that this process
// has seen; see [transport.Reporter].
func (t *Transport) Incidents() []transport.Incident { return t.board.Incidents() }

// sighting is a message that this process has written or read. A failover loses the latest commits,
// so the latest sighting shows whether messages are gone.
type sighting struct {
	part     int
	position int64
	id       string
	server   int64
}

// stillThere accepts a missing message if later ones exist, because the retention may have deleted it.
const stillThere = `SELECT {instance}, EXISTS (SELECT 1 FROM seambus_log_partitions p WHERE p.topic = $1 AND p.part = $2 AND {end} > $3)
AND NOT EXISTS (SELECT 1 FROM seambus_log WHERE topic = $1 AND part = $2 AND position = $3 AND message_uuid <> $4)`

// find reports whether the database has kept the message, and which server has answered.
func (s *store) find(ctx context.Context, topic string, seen sighting) (kept bool, server int64, err error) {
	err = s.tx(ctx, func(ctx context.Context, tx dialect.Querier) error {
		return s.Row(ctx, tx, s.words.Replace(stillThere), topic, seen.part, seen.position, seen.id).Scan(&server, &kept)
	})
	return kept, server, err
}

func (s sighting) lost() error {
	return fmt.Errorf("the database has lost its latest messages, among them %.80q at position %d of partition %d, for example in a failover; "+
		"an outbox in the same database sends the rows that it still has: send other events again", s.id, s.position, s.part)
}

// checkWritten remembers a message of b. If another server has written b, it first looks for the
// message that it remembered before.
func (t *Transport) checkWritten(ctx context.Context, tp *topic, b *batch) {
	if tp.written.server != 0 && tp.written.server != b.server {
		kept, _, err := t.store.find(ctx, tp.name, tp.written)
		if err != nil {
			return // the next batch looks again
		}
		if !kept {
			t.board.Lost(tp.name, "", tp.written.lost())
		}
	}
	tp.written = sighting{b.rows[0].partition, b.first, b.rows[0].id, b.server}
}

var errInboxServer = errors.New("the inbox is on another database server than the log, and that server has restarted or was replaced; " +
	"if it has lost commits, effects from before the group's stored positions do not happen again: send these events again")

// checkDropped looks for the last message of each partition that the member has dropped. It makes one
// report for all of them.
func (m *member) checkDropped(ctx context.Context) error {
	var messages, effects error
	for _, o := range m.dropped {
		seen := sighting{o.part, o.next.Load() - 1, o.last, o.fence.Server()}
		switch kept, server, err := m.log.find(ctx, m.topic.name, seen); {
		case err != nil:
			return err
		case !kept:
			messages = seen.lost()
		case o.refused.Load() && seen.server == server:
			effects = errInboxServer
		}
	}
	m.dropped = nil
	if loss := errors.Join(messages, effects); loss != nil {
		m.transport.board.Lost(m.topic.name, m.group, loss)
	}
	return nil
}

// reportSkipped reports that the messages from the next position up to before found are missing.
func (o *ownership) reportSkipped(found int64) {
	m := o.member
	m.transport.board.Lost(m.topic.name, m.group, fmt.Errorf("the messages at positions %d to %d of partition %d were deleted before "+
		"the group read them: send these events again", o.next.Load(), found-1, o.part))
}
