package sqllog

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/loggroups"
)

const allGroups = `SELECT g.topic, g.grp,
  (SELECT count(*) FROM seambus_log_members m WHERE m.topic = g.topic AND m.grp = g.grp AND m.expires_at > {now}),
  (SELECT coalesce(sum({end} - o.position), 0) FROM seambus_log_partitions p
   JOIN seambus_log_positions o ON o.topic = p.topic AND o.part = p.part WHERE o.topic = g.topic AND o.grp = g.grp),
  0 - ({until g.seen_at})
FROM seambus_log_groups g ORDER BY g.topic, g.grp`

// Groups returns the groups of all topics, in the order of their names. Of the options only
// [WithTablePrefix] has an effect. It changes nothing.
func (internals) Groups(ctx context.Context, db *sql.DB, opts ...Option) ([]loggroups.Group, error) {
	s, err := defaults().tables(db, opts...)
	var groups []loggroups.Group
	if err == nil {
		groups, err = s.groups(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("sql: groups: %w", err)
	}
	return groups, nil
}

// tables returns the store. It does not check whether the tables exist.
func (s *Settings) tables(db *sql.DB, opts ...Option) (*store, error) {
	cfg, err := s.config(opts...)
	if err != nil {
		return nil, err
	}
	return newStore(db, cfg.Prefix, cfg.patience)
}

func (s *store) groups(ctx context.Context) (groups []loggroups.Group, err error) {
	err = s.rows(ctx, func(r *sql.Rows) error {
		var g loggroups.Group
		var micros int64
		err := r.Scan(&g.Topic, &g.Name, &g.Members, &g.Lag, &micros)
		if g.Members == 0 {
			g.Idle = max(time.Duration(micros)*time.Microsecond, 0)
		}
		groups = append(groups, g)
		return err
	}, allGroups)
	return groups, err
}

// Errors of the functions that remove groups and topics.
var (
	// errNoTopic is returned if there is no such topic.
	errNoTopic = errors.New("there is no such topic")
	// errHasGroups is returned if the topic has groups.
	errHasGroups = errors.New("the topic has groups: remove them first")
	// errInUse is returned if the group has members.
	errInUse = errors.New("the group has members: stop its processes or, if they were killed, wait for their leases to expire")
)

// RemoveFinishedGroup is like RemoveGroup, but if the group has not handled all messages, it
// returns a [loggroups.NotHandledError] and changes nothing.
func (internals) RemoveFinishedGroup(ctx context.Context, db *sql.DB, topic, group string, opts ...Option) error {
	return removal(db, opts, fmt.Sprintf("group %q of topic %q", group, topic), func(s *store) error { return s.removeGroup(ctx, topic, group, false) })
}

// RemoveGroup deletes the positions of a group, so that no messages are kept for the group any
// more. If the group subscribes again, it starts at the oldest message that is left. Of the options
// only [WithTablePrefix] has an effect.
func (internals) RemoveGroup(ctx context.Context, db *sql.DB, topic, group string, opts ...Option) error {
	return removal(db, opts, fmt.Sprintf("group %q of topic %q", group, topic), func(s *store) error { return s.removeGroup(ctx, topic, group, true) })
}

// RemoveFinishedTopic is like RemoveTopic, but if the topic has messages that were published
// after its last group was removed, or if it never had a group, it returns a [loggroups.NotHandledError] and
// changes nothing. The first new group would receive these messages.
func (internals) RemoveFinishedTopic(ctx context.Context, db *sql.DB, topic string, opts ...Option) error {
	return removal(db, opts, fmt.Sprintf("topic %q", topic), func(s *store) error { return s.removeTopic(ctx, topic, false) })
}

// RemoveTopic deletes a topic that has no groups, with all its messages. If a program publishes to
// the topic again, it is created again. Of the options only [WithTablePrefix] has an effect.
func (internals) RemoveTopic(ctx context.Context, db *sql.DB, topic string, opts ...Option) error {
	return removal(db, opts, fmt.Sprintf("topic %q", topic), func(s *store) error { return s.removeTopic(ctx, topic, true) })
}

func removal(db *sql.DB, opts []Option, what string, remove func(*store) error) error {
	s, err := defaults().tables(db, opts...)
	if err == nil {
		s.Runner = s.Within(dbpool.LongPatience) // a topic may have millions of messages
		err = remove(s)
	}
	if err != nil {
		return fmt.Errorf("sql: remove %s: %w", what, err)
	}
	return nil
}

const (
	// lockTopic makes publishers wait until the transaction ends.
	lockTopic = `SELECT part FROM seambus_log_partitions WHERE topic = $1 ORDER BY part {server FOR UPDATE}`
	leases    = `SELECT count(*), coalesce(max({until expires_at}), 0) FROM seambus_log_members WHERE topic = $1 AND grp = $2 AND expires_at > {now}`
	// withoutGroup counts the messages that were published when the topic had no group.
	withoutGroup = `SELECT count(*) FROM seambus_log l WHERE l.topic = $1
AND NOT EXISTS (SELECT 1 FROM seambus_log_members m WHERE m.topic = $1 AND m.expires_at >= l.published_at)`
)

// removeGroup deletes a group. If discard is false, the group must have handled all messages.
func (s *store) removeGroup(ctx context.Context, topic, group string, discard bool) error {
	return s.tx(ctx, func(ctx context.Context, tx dialect.Querier) error {
		if err := s.Rows(ctx, tx, func(*sql.Rows) error { return nil }, lockTopic, topic); err != nil {
			return err
		}
		var members, micros int64
		if err := s.Row(ctx, tx, leases, topic, group).Scan(&members, &micros); err != nil {
			return err
		}
		if members > 0 {
			return fmt.Errorf("%w: %d, at most %v", errInUse, members, (time.Duration(micros) * time.Microsecond).Round(time.Second))
		}
		if !discard {
			if err := s.nothingLeft(ctx, tx, groupLag, topic, group); err != nil {
				return err
			}
		}
		return s.deleteGroup(ctx, tx, topic, group)
	})
}

// nothingLeft returns an error if the query counts messages.
func (s *store) nothingLeft(ctx context.Context, tx dialect.Querier, count string, args ...any) error {
	var left int64
	if err := s.Row(ctx, tx, s.words.Replace(count), args...).Scan(&left); err != nil {
		return err
	}
	if left > 0 {
		return &loggroups.NotHandledError{Messages: left}
	}
	return nil
}

func (s *store) deleteGroup(ctx context.Context, tx dialect.Querier, topic, group string) error {
	var removed int64
	for _, table := range []string{"seambus_log_positions", "seambus_log_groups"} {
		n, err := s.Exec(ctx, tx, `DELETE FROM `+table+` WHERE topic = $1 AND grp = $2`, topic, group)
		if err != nil {
			return err
		}
		removed += n
	}
	if removed == 0 {
		return loggroups.ErrNoGroup
	}
	if _, err := s.Exec(ctx, tx, `DELETE FROM seambus_log_members WHERE topic = $1 AND grp = $2`, topic, group); err != nil {
		return err
	}
	// A lease that is over records until when the topic had this group; see withoutGroup.
	_, err := s.Exec(ctx, tx, beginLease, topic, group, "", 0)
	return err
}

// removeTopic deletes a topic. If discard is false, the topic must have no messages for a new
// group.
func (s *store) removeTopic(ctx context.Context, topic string, discard bool) error {
	return s.tx(ctx, func(ctx context.Context, tx dialect.Querier) error {
		// Publishers lock the partitions, so they wait until the topic is deleted.
		partitions, err := s.Exec(ctx, tx, `DELETE FROM seambus_log_partitions WHERE topic = $1`, topic)
		if err != nil {
			return err
		}
		var groups int
		if err := s.Row(ctx, tx, `SELECT count(*) FROM seambus_log_groups WHERE topic = $1`, topic).Scan(&groups); err != nil {
			return err
		}
		switch {
		case groups > 0:
			return fmt.Errorf("%w: %d", errHasGroups, groups)
		case partitions == 0:
			return errNoTopic
		}
		if !discard {
			if err := s.nothingLeft(ctx, tx, withoutGroup, topic); err != nil {
				return err
			}
		}
		for _, table := range []string{"seambus_log", "seambus_log_members"} {
			if _, err := s.Exec(ctx, tx, `DELETE FROM `+table+` WHERE topic = $1`, topic); err != nil {
				return err
			}
		}
		return nil
	})
}
