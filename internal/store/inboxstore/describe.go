package inboxstore

import (
	"context"
	"database/sql"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dbpool"
)

// Settings are what the latest start of a subscription has stored.
type Settings struct {
	Retention

	Types consume.Types // zero for a plain router
}

// Settings returns nil if the subscription has stored none.
func (in *Inspector) Settings(ctx context.Context, sub Subscription) (found *Settings, _ error) {
	err := in.run.Rows(ctx, in.db, func(rows *sql.Rows) error {
		var types []byte
		found = new(Settings)
		err := rows.Scan(&found.IDs, &found.Dead, &found.Discarded, &found.Stale, &found.ExpireVersions, &types)
		found.Types = decodeTypes(types)
		return err
	}, `SELECT ids, dead, discarded, stale, expire_versions, types FROM seambus_retentions WHERE grp = $1 AND topic = $2`, sub.Group, sub.Topic)
	return found, err
}

// DeadCauses returns the ids of at most limit causes of a subscription's dead letters, largest first.
// It reads at most letters dead letters of the group.
func (in *Inspector) DeadCauses(ctx context.Context, sub Subscription, letters, limit int) ([]string, error) {
	return dbpool.Collect(ctx, in.run, in.db, dbpool.Column[string], `SELECT cause FROM (SELECT topic, cause FROM seambus_parked {index seambus_parked_groups}
  WHERE grp = $1 AND state = 'dead' ORDER BY class, parked_at LIMIT $3) n
WHERE topic = $2 AND cause <> '' GROUP BY cause ORDER BY count(*) DESC, cause LIMIT $4`, sub.Group, sub.Topic, letters, limit)
}
