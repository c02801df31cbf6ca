package sqllog

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/transport"
)

var _ transport.Beginner = (*Transport)(nil)

// skipToEnd raises the token, so that a later call leaves the position alone.
const skipToEnd = `UPDATE seambus_log_positions SET position = CASE part %s ELSE position END, token = 1 WHERE topic = $1 AND grp = $2 AND token = 0`

// BeginWithNew positions a group at the end of the topic, unless a member has ever acquired one of
// its partitions. It therefore also moves a group that was only provisioned by `seambus create`.
// See [transport.Beginner].
func (t *Transport) BeginWithNew(ctx context.Context, topic, group string) (time.Time, error) {
	var moved bool
	_, err := t.topic(ctx, topic)
	if err == nil {
		err = t.enterGroup(ctx, topic, group)
	}
	if err == nil {
		err = dialect.RetryDeadlocks(ctx, func() error {
			return t.store.tx(ctx, func(ctx context.Context, tx dialect.Querier) (err error) {
				moved, err = t.skipIfUnused(ctx, tx, topic, group)
				return err
			})
		})
	}
	switch {
	case err != nil:
		return time.Time{}, fmt.Errorf("sql: begin group %q of topic %q: %w", group, topic, asUnavailable(err))
	case moved:
		return time.Now(), nil
	}
	return time.Time{}, nil
}

func (t *Transport) skipIfUnused(ctx context.Context, tx dialect.Querier, topic, group string) (moved bool, err error) {
	s := t.store
	var all []position
	if err := s.Rows(ctx, tx, appendPosition(&all), s.words.Replace(groupPositions), topic, group); err != nil {
		return false, err
	}
	if all == nil || slices.ContainsFunc(all, position.used) {
		return false, nil
	}
	args := []any{topic, group}
	for _, p := range all {
		args = append(args, p.part, p.end)
	}
	n, err := s.Exec(ctx, tx, fmt.Sprintf(skipToEnd, cases(3, len(all))), args...)
	return n > 0, err
}
