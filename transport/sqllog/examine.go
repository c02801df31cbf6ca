package sqllog

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/transport"
)

var _ transport.Examiner = (*Settings)(nil)

// connectionsLeast is the minimum number of connections of a subscribing process on PostgreSQL: one
// reads the log, one writes to it, and one is for handlers.
const connectionsLeast = 3

const allTopics = `SELECT p.topic, count(*), (SELECT count(*) FROM seambus_log_groups g WHERE g.topic = p.topic)
FROM seambus_log_partitions p GROUP BY p.topic ORDER BY p.topic`

// Examine returns an error if the database allows too few connections for the log, and warns about
// abandoned groups. Package config checks the tables, their privileges, and other users of the
// pool.
func (s *Settings) Examine(ctx context.Context, needs transport.Needs) error {
	if needs.Database == nil {
		return errNoDatabases
	}
	db, err := needs.Database(s.Database)
	if err != nil || db == nil {
		return err
	}
	tables, err := s.tables(db)
	if err != nil {
		return err
	}
	few := examineConnections(tables.Dialect, dbpool.Of(db).Connections())
	err = s.examineTopics(ctx, tables, needs)
	if err == nil {
		err = warnOfAbandoned(ctx, tables, needs)
	}
	if dialect.TroubleOf(err).HidesTable() {
		err = nil // the examination of the tables reports this
	}
	return errors.Join(few, err)
}

// examineConnections returns an error if the pool has too few connections for a subscription.
func examineConnections(d dialect.Dialect, conns dbpool.Connections) error {
	if size := conns.Size(); d.Name() == dialect.Postgres && size > 0 && size < connectionsLeast {
		return fmt.Errorf("the database pool allows %d connections, but the log needs %d: raise its max_open", size, connectionsLeast)
	}
	return nil
}

// examineTopics describes the topics that the program uses.
func (s *Settings) examineTopics(ctx context.Context, tables *store, needs transport.Needs) error {
	return tables.rows(ctx, func(r *sql.Rows) error {
		var topic string
		var partitions, groups int
		err := r.Scan(&topic, &partitions, &groups)
		subscribed := slices.ContainsFunc(needs.Subscriptions, func(sub transport.Subscription) bool { return sub.Topic == topic })
		if needs.Found != nil && (subscribed || slices.Contains(needs.Publishes, topic)) {
			needs.Found(s.describeTopic(topic, partitions, groups))
		}
		return err
	}, allTopics)
}

// warnOfAbandoned names the groups that have had no member for a long time. They are no problem of
// the configuration: the groups may belong to other services, or to the one that starts next.
func warnOfAbandoned(ctx context.Context, tables *store, needs transport.Needs) error {
	groups, err := tables.groups(ctx)
	if err != nil || needs.Warn == nil {
		return err
	}
	for _, g := range groups {
		if !g.Abandoned() {
			continue
		}
		remedy := "start its service or, if the group is no longer used, remove it with `seambus log remove`"
		if slices.Contains(needs.Subscriptions, transport.Subscription{Topic: g.Topic, Group: g.Name}) {
			remedy = "start this service"
		}
		needs.Warn(fmt.Sprintf("group %s of topic %s has had no member for %v, and new events are kept for it (%d are not handled): %s",
			g.Name, g.Topic, g.Idle.Round(time.Hour), g.Lag, remedy))
	}
	return nil
}

func (s *Settings) describeTopic(topic string, partitions, groups int) string {
	text := fmt.Sprintf("topic %s has %d partitions", topic, partitions)
	if s.Partitions != partitions && s.Partitions != defaultPartitions {
		text += fmt.Sprintf("; partitions=%d applies only to new topics", s.Partitions)
	}
	if groups == 0 {
		text += "; it has no group, so it keeps all events"
	}
	return text
}
