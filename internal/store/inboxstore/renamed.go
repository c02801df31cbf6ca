package inboxstore

import (
	"context"
	"database/sql"
	"slices"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dbpool"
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
// unless heartbeats show that it runs.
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
		p, err := presence(ctx, in.run, in.db, Subscription{Group: s.Old, Topic: sub.Topic})
		hidden := dialect.TroubleOf(err).HidesTable() // the rights to read both tables are optional
		if err != nil && !hidden {
			return nil, err
		}
		mayLive := hidden || len(p.Hosts) > 0 && !p.Beats
		found = append(found, consume.Predecessor{Group: s.Old, Lives: p.Lives, MayLive: mayLive})
	}
	return found, nil
}

// runs reports whether a subscription has a live heartbeat. It returns false if that cannot be read.
func (in *Inspector) runs(ctx context.Context, sub Subscription) bool {
	members, err := dbpool.Collect(ctx, in.run, in.db, dbpool.Column[string],
		`SELECT member_id FROM seambus_members WHERE grp = $1 AND topic = $2 AND expires_at > {now} LIMIT 1`, sub.Group, sub.Topic)
	return err == nil && len(members) > 0
}

// RenameAdvice is the remedy for a [Successor].
const RenameAdvice = `if the group was renamed, see "Rename a group" in docs/operations/groups.md`
