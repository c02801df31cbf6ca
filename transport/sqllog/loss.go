package sqllog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/transport"
)

// Incidents returns stalls of over 30 seconds, and the losses that this process has detected in the
// last hour; see [transport.Reporter].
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
const stillThere = `EXISTS (SELECT 1 FROM seambus_log_partitions p WHERE p.topic = $1 AND p.part = $? AND {end} > $?)
AND NOT EXISTS (SELECT 1 FROM seambus_log WHERE topic = $1 AND part = $? AND position = $? AND message_uuid <> $?)`

// find reports for each message whether the database has kept it, and which server has answered.
func (s *store) find(ctx context.Context, topic string, seen ...sighting) (kept []bool, server int64, err error) {
	kept = make([]bool, len(seen))
	args, into := []any{topic}, []any{&server}
	for i, one := range seen {
		args, into = append(args, one.part, one.position, one.part, one.position, one.id), append(into, &kept[i])
	}
	text := s.words.Replace(numbered(2, `SELECT {instance}`+strings.Repeat(", "+stillThere, len(seen))))
	err = s.tx(ctx, func(ctx context.Context, tx dialect.Querier) error {
		return s.Row(ctx, tx, text, args...).Scan(into...)
	})
	return kept, server, err
}

func (s sighting) lost() error {
	return fmt.Errorf("the database has lost its latest messages, among them %.80q at position %d of partition %d, for example in a failover; "+
		"an outbox in the same database republishes the rows that it still has: send other events again", s.id, s.position, s.part)
}

// checkWritten remembers a message of b. If another server has written b, it first looks for the
// message that it remembered before.
func (t *Transport) checkWritten(ctx context.Context, tp *topic, b *batch) {
	if tp.written.server != 0 && tp.written.server != b.server {
		kept, _, err := t.store.find(ctx, tp.name, tp.written)
		if err != nil {
			return // the next batch looks again
		}
		if !kept[0] {
			t.board.Lost(tp.name, "", tp.written.lost())
		}
	}
	tp.written = sighting{b.rows[0].partition, b.first, b.rows[0].id, b.server}
}

var errInboxServer = errors.New("the inbox is on another database server than the log, and that server has restarted or was replaced; if it has lost " +
	"commits, events before the group's stored positions are not redelivered: send these events again")

// checkDropped looks for the last message of some partitions that the member has dropped. It makes one
// report for all of them. The next round looks at the others.
func (m *member) checkDropped(ctx context.Context) error {
	if len(m.dropped) == 0 {
		return nil
	}
	seen := make([]sighting, min(len(m.dropped), severalParts))
	for i, o := range m.dropped[:len(seen)] {
		seen[i] = sighting{o.part, o.next.Load() - 1, o.last, o.fence.Server()}
	}
	kept, server, err := m.log.find(ctx, m.topic.name, seen...)
	if err != nil {
		return err
	}
	var messages, effects error
	for i, one := range seen {
		switch {
		case !kept[i]:
			messages = one.lost()
		case m.dropped[i].refused.Load() && one.server == server:
			effects = errInboxServer
		}
	}
	if m.dropped = slices.Delete(m.dropped, 0, len(seen)); len(m.dropped) > 0 {
		signal(m.awake)
	}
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
