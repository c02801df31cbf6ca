package inboxstore

import (
	"context"
	"database/sql"
	"slices"
)

// Successor is a new subscription of a standalone router to a topic that another group no longer
// reads. The new group does not have the IDs of the old one, so it handles the broker's events again.
type Successor struct {
	Subscription

	Old string // the other group
}

// Successors compares the subscriptions of a standalone router with those that have run on this
// database. Call it before the retentions of own are stored, because a subscription is new until then.
// Groups that belong to a named service are ignored, because services may share the tables.
func (in *Inspector) Successors(ctx context.Context, own []Subscription) (found []Successor, _ error) {
	services := make(map[Subscription]string)
	var known []Subscription
	err := in.run.Rows(ctx, in.db, func(rows *sql.Rows) error {
		var sub Subscription
		var types []byte
		err := rows.Scan(&sub.Group, &sub.Topic, &types)
		services[sub] = decodeTypes(types).Service
		known = append(known, sub)
		return err
	}, `SELECT grp, topic, types FROM seambus_retentions ORDER BY grp`)
	if err != nil {
		return nil, err
	}
	for _, sub := range own {
		if slices.Contains(known, sub) || slices.Contains(known, Subscription{Group: sub.Group}) {
			continue
		}
		for _, old := range known {
			if old.Topic != sub.Topic || slices.Contains(own, old) {
				continue
			}
			if services[old] == "" && !in.runs(ctx, old) {
				found = append(found, Successor{sub, old.Group})
			}
		}
	}
	return found, nil
}

// runs returns false if the summaries cannot be read.
func (in *Inspector) runs(ctx context.Context, sub Subscription) bool {
	all, err := readPresences(ctx, in.run, in.db)
	return err == nil && all.Of(sub).Members > 0
}

// RenameAdvice is the remedy for a [Successor].
const RenameAdvice = `if the group was renamed, see "Rename a group" in docs/operations/groups.md`
