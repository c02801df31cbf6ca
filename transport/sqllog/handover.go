package sqllog

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/handover"
)

// hiddenCopier gives the embedded field a name that is not exported.
type hiddenCopier = handover.Hidden

const (
	groupRetention = `SELECT coalesce(max(retention), $3) FROM seambus_log_groups WHERE topic = $1 AND grp = $2`
	// setPositions raises the token, which fences earlier owners and makes BeginWithNew leave the
	// position alone.
	setPositions = `UPDATE seambus_log_positions SET position = CASE part %s ELSE position END, owner = '', token = token + 1 WHERE topic = $1 AND grp = $2`
)

var errNoPosition = errors.New("the group has no position")

// used reports whether a member has acquired the partition, or its position was set. It is false
// for a group that was only provisioned.
func (p position) used() bool { return p.token != 0 }

// HasPosition implements [handover.Copier].
func (s *store) HasPosition(ctx context.Context, topic, group string) (bool, error) {
	var all []position
	if err := s.rows(ctx, appendPosition(&all), groupPositions, topic, group); err != nil {
		return false, fmt.Errorf("sql: read the position of group %q of topic %q: %w", group, topic, err)
	}
	return slices.ContainsFunc(all, position.used), nil
}

// CopyPosition implements [handover.Copier]. It also copies the group's retention, because the
// caller may not have the service's settings.
func (s *store) CopyPosition(ctx context.Context, topic, from, to string) error {
	err := dialect.RetryDeadlocks(ctx, func() error {
		return s.tx(ctx, func(ctx context.Context, tx dialect.Querier) error { return s.copyPosition(ctx, tx, topic, from, to) })
	})
	if err != nil {
		return fmt.Errorf("sql: copy the position of group %q of topic %q to %q: %w", from, topic, to, err)
	}
	return nil
}

func (s *store) copyPosition(ctx context.Context, tx dialect.Querier, topic, from, to string) error {
	var members, micros, retention int64
	if err := s.Row(ctx, tx, leases, topic, to).Scan(&members, &micros); err != nil {
		return err
	}
	if members > 0 {
		return errInUse
	}
	var all []position
	if err := s.Rows(ctx, tx, appendPosition(&all), s.words.Replace(groupPositions), topic, from); err != nil {
		return err
	}
	if !slices.ContainsFunc(all, position.used) {
		return errNoPosition
	}
	if err := s.Row(ctx, tx, groupRetention, topic, from, defaultRetention.Microseconds()).Scan(&retention); err != nil {
		return err
	}
	for _, text := range []string{s.words.Replace(newPositions), newGroup} {
		if _, err := s.Exec(ctx, tx, text, topic, to, retention); err != nil {
			return err
		}
	}
	args := []any{topic, to}
	for _, p := range all {
		args = append(args, p.part, p.position)
	}
	_, err := s.Exec(ctx, tx, fmt.Sprintf(setPositions, cases(3, len(all))), args...)
	return err
}
