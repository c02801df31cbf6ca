package inboxstore

import (
	"context"
	"database/sql"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
)

// Subscription is a group with one of its topics. An empty topic stands for all topics of the group.
type Subscription struct{ Group, Topic string }

// Retention says how long the data of a subscription is kept. Zero means forever.
type Retention struct {
	IDs, Dead, Discarded, Stale time.Duration
	ExpireVersions              bool
}

// Retentions returns the retentions that the services have stored.
func (s *Store) Retentions(ctx context.Context) (map[Subscription]Retention, error) {
	all := make(map[Subscription]Retention)
	err := s.Rows(ctx, s.db, func(rows *sql.Rows) error {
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
func (s *Store) SetRetention(ctx context.Context, sub Subscription, r Retention) error {
	expire := 0
	if r.ExpireVersions {
		expire = 1
	}
	_, err := s.Exec(ctx, s.db, `INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, stale, began_at)
VALUES ($1, $2, $3, $4, $5, $6, $7, `+dialect.NowMicros+`)
ON CONFLICT (grp, topic) DO UPDATE SET kept_from = `+keptFrom+`,
  ids = excluded.ids, dead = excluded.dead, discarded = excluded.discarded, stale = excluded.stale,
  expire_versions = excluded.expire_versions, swept_seq = 0`, sub.Group, sub.Topic, int64(r.IDs), int64(r.Dead), int64(r.Discarded), expire, int64(r.Stale))
	return err
}

// IDsKeptFrom returns the time before which the retentions so far may have deleted ids of a subscription,
// by the database's clock. It returns [sql.ErrNoRows] if the subscription has stored none.
func (s *Store) IDsKeptFrom(ctx context.Context, sub Subscription) (time.Time, error) {
	var from, now int64
	var retention time.Duration
	err := s.Row(ctx, s.db, `SELECT kept_from, ids, `+dialect.NowMicros+` FROM seambus_retentions
WHERE grp = $1 AND topic IN ($2, '') ORDER BY topic DESC LIMIT 1`, sub.Group, sub.Topic).Scan(&from, &retention, &now)
	if retention > 0 {
		from = max(from, now-retention.Microseconds())
	}
	return dialect.Time(from), err
}

// Swept returns the sequence up to which a subscription has no ids any more. It returns zero if the
// id with this sequence is gone: SQLite and restored databases use sequences again.
func (s *Store) Swept(ctx context.Context, sub Subscription) (sequence int64, err error) {
	err = s.Row(ctx, s.db, `SELECT coalesce(max(r.swept_seq), 0) FROM seambus_retentions r JOIN seambus_inbox i ON i.seq = r.swept_seq
WHERE r.grp = $1 AND r.topic = $2 AND {micros i.handled_at} = r.swept_at`, sub.Group, sub.Topic).Scan(&sequence)
	return sequence, err
}

// SetSwept stores that a subscription has no ids up to last, which is an id of another subscription.
func (s *Store) SetSwept(ctx context.Context, sub Subscription, last AgedID) error {
	_, err := s.Exec(ctx, s.db, `UPDATE seambus_retentions SET swept_seq = $3, swept_at = $4 WHERE grp = $1 AND topic = $2`,
		sub.Group, sub.Topic, last.Sequence, last.at)
	return err
}
