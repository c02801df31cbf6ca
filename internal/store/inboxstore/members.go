package inboxstore

import (
	"context"
	"database/sql"
	"time"
)

// Members stores the heartbeats of the processes that replay for each group.
type Members struct{ *database }

// Beat stores that a member lives for ttl more, with the lag and the age that it reports.
func (s *Members) Beat(ctx context.Context, sub Subscription, member string, ttl time.Duration, lag int64, oldest time.Duration) error {
	_, err := s.Exec(ctx, s.db, `INSERT INTO seambus_members (grp, topic, member_id, expires_at, behind, oldest) VALUES ($1, $2, $3, {later $4}, $5, $6)
ON CONFLICT (grp, topic, member_id) DO UPDATE SET expires_at = excluded.expires_at, behind = excluded.behind, oldest = excluded.oldest`,
		sub.Group, sub.Topic, member, ttl.Microseconds(), lag, int64(oldest))
	return err
}

// Forget deletes the members of a subscription that have ended.
func (s *Members) Forget(ctx context.Context, sub Subscription) error {
	_, err := s.Exec(ctx, s.db, `DELETE FROM seambus_members WHERE grp = $1 AND topic = $2 AND expires_at <= {now} {all}`, sub.Group, sub.Topic)
	return err
}

// Each calls fn with the latest heartbeat of each member.
func (s *Members) Each(ctx context.Context, fn func(sub Subscription, lives bool, lag int64, oldest time.Duration)) error {
	return s.Rows(ctx, s.db, func(rows *sql.Rows) error {
		var sub Subscription
		var left, lag, oldest int64
		err := rows.Scan(&sub.Group, &sub.Topic, &left, &lag, &oldest)
		fn(sub, left > 0, lag, time.Duration(oldest))
		return err
	}, `SELECT grp, topic, {until expires_at}, behind, oldest FROM seambus_members`)
}
