package inboxstore

import (
	"context"
	"database/sql"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/transport"
)

// UnfinishedAges returns the age of [consume.Reading.Unfinished] for each subscription whose ids depend on it.
func (s *Subscriptions) UnfinishedAges(ctx context.Context) (map[Subscription]time.Duration, error) {
	all := make(map[Subscription]time.Duration)
	return all, s.run.Rows(ctx, s.run.db, func(rows *sql.Rows) error {
		var sub Subscription
		var stored []byte
		var now int64
		err := rows.Scan(&sub.Group, &sub.Topic, &stored, &now)
		if r := decodeTypes(stored).Reading; r.Reached != 0 && !r.Strict {
			all[sub] = time.Duration(now-r.At(now).Unfinished()) * time.Microsecond
		}
		return err
	}, `SELECT grp, topic, types, `+dialect.NowMicros+` FROM seambus_retentions WHERE types IS NOT NULL`)
}

// GapFrom returns the beginning of the group's gap, or zero. It also returns zero if the group's ids expire
// despite a gap.
func (r *Routes) GapFrom(ctx context.Context, s transport.Subscription) (int64, error) {
	var stored []byte
	var now int64
	err := r.run.Row(ctx, r.db, `SELECT coalesce(max(types), ''), `+dialect.NowMicros+` FROM seambus_retentions WHERE grp = $1 AND topic = $2`,
		s.Group, s.Topic).Scan(&stored, &now)
	if reading := decodeTypes(stored).Reading; !reading.Strict {
		return reading.At(now).GapFrom, err
	}
	return 0, err
}
