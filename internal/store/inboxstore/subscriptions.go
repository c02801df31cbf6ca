package inboxstore

import (
	"context"
	"database/sql"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// Rate is how many events a group has handled of a topic in the time before now.
type Rate struct {
	Group, Topic string
	Handled      int
}

// Rates returns the rates of the subscriptions that have handled any of the latest events, and the
// time that they cover. Rows are numbered roughly in the order of their times, so no index on the
// time is necessary.
func (s *History) Rates(ctx context.Context) (all []Rate, within time.Duration, err error) {
	var rows int
	var oldest time.Duration
	all, err = dbpool.Collect(ctx, s.run.slow, s.run.db, func(row *sql.Rows) (r Rate, err error) {
		var n int
		var until int64
		err = row.Scan(&r.Group, &r.Topic, &r.Handled, &n, &until)
		rows, oldest = rows+n, max(oldest, -time.Duration(until)*time.Microsecond)
		return r, err
	}, `SELECT grp, topic, sum(recent), count(*), {until min(handled_at)} FROM (
  SELECT grp, topic, handled_at, CASE WHEN stale = 0 AND handled_at >= {ago $1} THEN 1 ELSE 0 END AS recent
  FROM seambus_inbox ORDER BY seq DESC LIMIT $2) latest GROUP BY grp, topic`, dialect.RateTime.Microseconds(), dialect.RateRows)
	return all, dialect.RateWithin(rows, oldest), err
}

// Subscriptions calls fn for the groups and topics of handled events, perhaps several times for the
// same ones. To be fast, it looks only at the versions of keys and at a thousand events of each
// source. So it may miss a topic.
func (s *History) Subscriptions(ctx context.Context, fn func(group, topic string)) error {
	err := s.run.eachPair(ctx, "seambus_versions", "topic", func(group, topic string) error {
		fn(group, topic)
		return nil
	})
	if err != nil {
		return err
	}
	return s.run.eachPair(ctx, "seambus_inbox", "source", func(group, source string) error {
		topics, err := dbpool.Collect(ctx, s.run.slow, s.run.db, dbpool.Column[string],
			`SELECT DISTINCT topic FROM (SELECT topic FROM seambus_inbox WHERE grp = $1 AND source = $2 LIMIT 1000) sample`, group, source)
		for _, topic := range topics {
			fn(group, topic)
		}
		return err
	})
}
