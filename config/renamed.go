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
)

// successors warns of each subscription in the file that may be a renamed one.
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
		x.warn(fmt.Sprintf("is new, and will handle the events again that group %s has handled and the broker still has", printable(sub.Old)),
			inboxstore.RenameAdvice+"; if both groups will run, ignore this", "subscriptions", sub.Topic+"/"+sub.Group)
	}
	return err
}
