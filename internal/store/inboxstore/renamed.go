package inboxstore

import (
	"context"
	"database/sql"
	"slices"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
)

// Successor is a new subscription to a topic that its service has handled in another group. The new
// group does not have the ids of the old one, so it applies the broker's events again.
type Successor struct {
	Subscription

	Old     string // the other group
	Service string // that the other group has stored
}

// Successors compares the subscriptions that a service has now with those that have run on this
// database. Call it before the retentions of own are stored, because a subscription is new until then.
//
// Services may share the tables. A group that has stored no service counts as one of this service,
// unless its summaries show that it runs.
func (in *Inspector) Successors(ctx context.Context, service string, own []Subscription) (found []Successor, _ error) {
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
			if services[old] == "" && !in.runs(ctx, old) || services[old] != "" && services[old] == service {
				found = append(found, Successor{sub, old.Group, services[old]})
			}
		}
	}
	return found, nil
}

// Predecessors returns the groups that the service of a new subscription has had on its topic, except kept.
func (in *Inspector) Predecessors(ctx context.Context, service string, sub Subscription, kept []string) (found []consume.Predecessor, _ error) {
	all, err := in.Successors(ctx, service, []Subscription{sub})
	if err != nil {
		return nil, err
	}
	for _, s := range all {
		if s.Service != service || slices.Contains(kept, s.Old) {
			continue
		}
		members, err := in.members(ctx, Subscription{Group: s.Old, Topic: sub.Topic})
		if err != nil && !dialect.TroubleOf(err).HidesTable() { // the right to read summaries is optional
			return nil, err
		}
		found = append(found, consume.Predecessor{Group: s.Old, MayLive: members != 0})
	}
	return found, nil
}

// members counts the processes of a subscription. It returns -1 if their number is unknown.
func (in *Inspector) members(ctx context.Context, sub Subscription) (int, error) {
	all, err := readPresences(ctx, in.run, in.db)
	if err != nil {
		return -1, err
	}
	return all.Of(sub).Members, nil
}

// runs returns false if the summaries cannot be read.
func (in *Inspector) runs(ctx context.Context, sub Subscription) bool {
	members, err := in.members(ctx, sub)
	return err == nil && members > 0
}

// RenameAdvice is the remedy for a [Successor].
const RenameAdvice = `if the group was renamed, see "Rename a group" in docs/operations/groups.md`
