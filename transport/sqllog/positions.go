package sqllog

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// These statements leave a position alone if another server answers than the one that gave the
// partition to the member, or if the last message read is gone. In both cases the database may have lost
// its latest commits: effects of handled messages, or messages whose positions new ones have now.
const (
	storeByCase = `UPDATE seambus_log_positions {by key} SET position = CASE part %s END WHERE topic = $1 AND grp = $2 AND (%s)`
	mayStore    = `part = $? AND token = $? AND {instance} = $?
AND EXISTS (SELECT 1 FROM seambus_log l WHERE l.topic = $1 AND l.part = $? AND l.position = $? AND l.message_uuid = $?)`

	// storePositions is for PostgreSQL. With EXISTS its planner could choose to read the whole topic.
	storePositions = `UPDATE seambus_log_positions o SET position = w.position
FROM unnest({array $3 AS integer}, {array $4 AS bigint}, {array $5 AS bigint}, {array $6 AS bigint}, {array $7 AS bigint}, {array $8 AS text})
  AS w (part, position, token, server, last, id)
WHERE o.topic = $1 AND o.grp = $2 AND o.part = w.part AND o.token = w.token AND {instance} = w.server
AND w.id = (SELECT l.message_uuid FROM seambus_log l WHERE l.topic = $1 AND l.part = w.part AND l.position = w.last {noscan l.position})
{lock limit} RETURNING o.part`
)

// advance is a partition whose position has changed.
type advance struct {
	*ownership

	to int64
}

// store stores the positions that have changed, with one statement.
func (m *member) store(ctx context.Context) error {
	var changed []advance
	for _, part := range slices.Sorted(maps.Keys(m.owned)) {
		o := m.owned[part]
		if position := o.position(); position != o.stored && !o.gone.Load() {
			changed = append(changed, advance{o, position})
		}
	}
	if changed == nil {
		return nil
	}
	write := m.storeInTx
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

// storeInTx returns the partitions whose positions are stored. In a statement that commits by itself,
// MySQL would lock the messages that it looks at.
func (m *member) storeInTx(ctx context.Context, changed []advance) (stored []int, err error) {
	s, n, args := m.log, len(changed), []any{m.topic.name, m.group}
	for _, a := range changed {
		args = append(args, a.part, a.to)
	}
	for _, a := range changed {
		args = append(args, a.part, a.token, a.fence.Server(), a.part, a.next.Load()-1, a.last)
	}
	text := s.words.Replace(fmt.Sprintf(storeByCase, cases(3, n), anyOf(3+2*n, n, mayStore)))
	err = s.tx(ctx, func(ctx context.Context, tx dialect.Querier) error {
		count, err := s.Exec(ctx, tx, text, args...)
		var all []position
		if err == nil && count < int64(n) {
			err = s.Rows(ctx, tx, appendPosition(&all), s.words.Replace(groupPositions), m.topic.name, m.group)
		}
		for _, a := range changed {
			if count == int64(n) || slices.ContainsFunc(all, a.isIn) {
				stored = append(stored, a.part)
			}
		}
		return err
	})
	return stored, err
}

func (a advance) isIn(p position) bool {
	return p.part == a.part && p.token == a.token && p.position == a.to
}

// storeAtOnce is storeInTx with one round trip. If events are spread over many topics, nearly each of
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
