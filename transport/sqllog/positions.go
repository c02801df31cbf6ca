package sqllog

import (
	"context"
	"database/sql"
	"errors"
	"maps"
	"slices"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// These statements leave a position alone if another server answers than the one that gave the
// partition to the member, or if the last message read is gone. In both cases the database may have lost
// its latest commits: effects of handled messages, or messages whose positions new ones have now.
const (
	storePosition = `UPDATE seambus_log_positions SET position = $1 WHERE topic = $2 AND grp = $3 AND part = $4 AND token = $5
AND {instance} = $8 AND EXISTS (SELECT 1 FROM seambus_log l WHERE l.topic = $2 AND l.part = $4 AND l.position = $6 AND l.message_uuid = $7)`

	// storePositions is for PostgreSQL. With EXISTS its planner could choose to read the whole topic.
	storePositions = `UPDATE seambus_log_positions o SET position = w.position
FROM unnest(CAST($3 AS integer[]), CAST($4 AS bigint[]), CAST($5 AS bigint[]), CAST($6 AS bigint[]), CAST($7 AS bigint[]), CAST($8 AS text[]))
  AS w (part, position, token, server, last, id)
WHERE o.topic = $1 AND o.grp = $2 AND o.part = w.part AND o.token = w.token AND {instance} = w.server
AND w.id = (SELECT l.message_uuid FROM seambus_log l WHERE l.topic = $1 AND l.part = w.part AND l.position = w.last)
{lock limit} RETURNING o.part`
)

// advance is a partition whose position has changed.
type advance struct {
	*ownership

	to int64
}

// store stores the positions that have changed, in one transaction.
func (m *member) store(ctx context.Context) error {
	var changed []advance
	for _, part := range slices.Sorted(maps.Keys(m.owned)) { // all transactions lock rows in this order, so they cannot block each other
		o := m.owned[part]
		if position := o.position(); position != o.stored && !o.gone.Load() {
			changed = append(changed, advance{o, position})
		}
	}
	if changed == nil {
		return nil
	}
	write := m.storeEach
	if m.log.Name() == dialect.Postgres {
		write = m.storeAtOnce
	}
	stored, err := write(ctx, changed)
	if errors.Is(err, errEpoch) { // as if the statements had found another server
		m.joinEpoch()
		return nil
	}
	if err != nil {
		return err
	}
	for _, a := range changed {
		a.stored = a.to
		if !slices.Contains(stored, a.part) {
			a.readAgain()
		}
	}
	return nil
}

// storeEach returns the partitions whose positions it has stored.
func (m *member) storeEach(ctx context.Context, changed []advance) (stored []int, err error) {
	s, text := m.log, m.log.words.Replace(storePosition)
	err = s.tx(ctx, func(ctx context.Context, tx dialect.Querier) error {
		stored = nil
		for _, a := range changed {
			n, err := s.Exec(ctx, tx, text, a.to, m.topic.name, m.group, a.part, a.token, a.next.Load()-1, a.last, a.fence.Server())
			if err != nil {
				return err
			}
			if n != 0 {
				stored = append(stored, a.part)
			}
		}
		return nil
	})
	return stored, err
}

// storeAtOnce is storeEach with one round trip. If events are spread over many topics, nearly each of
// them changes another position. The server chooses the order of the locks. If that causes a deadlock
// with a member that takes the partitions over, one of the two repeats its round.
func (m *member) storeAtOnce(ctx context.Context, changed []advance) (stored []int, err error) {
	n := len(changed)
	parts, ids := make([]int32, n), make([]string, n)
	positions, tokens, servers, lasts := make([]int64, n), make([]int64, n), make([]int64, n), make([]int64, n)
	for i, a := range changed {
		parts[i], positions[i], tokens[i] = int32(a.part), a.to, a.token
		servers[i], lasts[i], ids[i] = a.fence.Server(), a.next.Load()-1, a.last
	}
	err = m.log.write(ctx, storePositions, func(ctx context.Context, c *sql.Conn, text string) error {
		return m.log.Rows(ctx, c, func(r *sql.Rows) error {
			part, err := dbpool.Column[int](r)
			stored = append(stored, part)
			return err
		}, text, m.topic.name, m.group, parts, positions, tokens, servers, lasts, ids)
	})
	return stored, err
}
