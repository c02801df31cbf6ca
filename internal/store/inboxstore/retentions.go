package inboxstore

import (
	"context"
	"database/sql"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
)

// Subscriptions stores the settings of each subscription: retentions, types, pauses and the shares
// of a rate limit.
type Subscriptions struct{ run *database }

// Subscription is a group with one of its topics. An empty topic stands for all topics of the group.
type Subscription struct{ Group, Topic string }

// Retention says how long the data of a subscription is kept. Zero means forever.
type Retention struct {
	IDs, Dead, Discarded, Stale time.Duration
	ExpireVersions              bool
}

// Retentions returns the retentions that the services have stored.
func (s *Subscriptions) Retentions(ctx context.Context) (map[Subscription]Retention, error) {
	all := make(map[Subscription]Retention)
	err := s.run.Rows(ctx, s.run.db, func(rows *sql.Rows) error {
		var sub Subscription
		var r Retention
		err := rows.Scan(&sub.Group, &sub.Topic, &r.IDs, &r.Dead, &r.Discarded, &r.ExpireVersions, &r.Stale)
		all[sub] = r
		return err
	}, `SELECT grp, topic, ids, dead, discarded, expire_versions, stale FROM seambus_retentions`)
	return all, err
}

// keptFrom is the time before which the retentions so far may have deleted ids. It must be assigned before
// ids, because MySQL would use the new value.
const keptFrom = `CASE seambus_retentions.ids WHEN 0 THEN seambus_retentions.kept_from
  ELSE {server greatest}{sqlite max}(seambus_retentions.kept_from, excluded.began_at - seambus_retentions.ids / 1000) END`

// SetRetention stores the retention of a subscription.
// It is stored so that other processes can sweep a group that has stopped.
func (s *Subscriptions) SetRetention(ctx context.Context, sub Subscription, r Retention) error {
	expire := 0
	if r.ExpireVersions {
		expire = 1
	}
	_, err := s.run.Exec(ctx, s.run.db, `INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, stale, began_at)
VALUES ($1, $2, $3, $4, $5, $6, $7, `+dialect.NowMicros+`)
ON CONFLICT (grp, topic) DO UPDATE SET kept_from = `+keptFrom+`,
  ids = excluded.ids, dead = excluded.dead, discarded = excluded.discarded, stale = excluded.stale,
  expire_versions = excluded.expire_versions, swept_seq = 0`, sub.Group, sub.Topic, int64(r.IDs), int64(r.Dead), int64(r.Discarded), expire, int64(r.Stale))
	return err
}

// IDsKeptFrom returns the time before which the retentions so far may have deleted ids of a subscription,
// by the database's clock. It returns [sql.ErrNoRows] if the subscription has stored none.
func (s *Subscriptions) IDsKeptFrom(ctx context.Context, sub Subscription) (time.Time, error) {
	var from, now int64
	var retention time.Duration
	err := s.run.Row(ctx, s.run.db, `SELECT kept_from, ids, `+dialect.NowMicros+` FROM seambus_retentions
WHERE grp = $1 AND topic IN ($2, '') ORDER BY topic DESC LIMIT 1`, sub.Group, sub.Topic).Scan(&from, &retention, &now)
	if retention > 0 {
		from = max(from, now-retention.Microseconds())
	}
	return dialect.Time(from), err
}
