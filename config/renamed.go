package config

import (
	"context"
	"database/sql"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/watchstore"
)

// successors warns of each subscription in the file that may be a renamed one. That is not a problem, because the
// other group may belong to a second program of the service.
func (x *examination) successors(ctx context.Context, db *sql.DB) error {
	var own []inboxstore.Subscription
	for _, name := range slices.Sorted(maps.Keys(x.config.Subscriptions)) {
		topic, group, _ := strings.Cut(name, "/")
		own = append(own, inboxstore.Subscription{Group: group, Topic: topic})
	}
	inspector, err := inboxstore.NewInspector(db)
	if err != nil {
		return err
	}
	found, err := inspector.Successors(ctx, x.config.Service, own)
	if dialect.TroubleOf(err) == dialect.Denied { // the check of the rights reports it
		return nil
	}
	for _, sub := range found {
		old := sub.Topic + "/" + sub.Old
		if slices.Contains(x.config.Retired, old) || sub.Old == watchstore.Group(x.config.Service) || x.config.watches(sub.Topic, sub.Group) {
			continue
		}
		x.warn(fmt.Sprintf("is new, and would handle the events again that group %s has handled, so it starts only while that group runs", printable(sub.Old)),
			inboxstore.RenameAdvice+"; if it will not run again, add "+printable(old)+" to retired; if both groups will run, ignore this",
			"subscriptions", sub.Topic+"/"+sub.Group)
	}
	return err
}
