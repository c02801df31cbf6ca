package erase

import (
	"context"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/inboxstore"
)

// readSummaries finds the errors that processes have reported for `seambus status`. They belong to the
// record of their group, so they are erased with it.
func (in *inboxTables) readSummaries(ctx context.Context, s *search) error {
	subs := make([]inboxstore.Subscription, len(in.groups))
	for i, g := range in.groups {
		subs[i] = inboxstore.Subscription{Group: g.Group, Topic: g.Topic}
	}
	err := in.summaries.EachError(ctx, subs, func(sub inboxstore.Subscription, e consume.Example) {
		if named := (&Item{Topic: sub.Topic, Source: e.Source, ID: e.ID, Key: e.Key}); s.concerns(named) {
			r := in.record(s.item(named), sub.Group, named)
			r.content, r.trying = true, true
		}
	})
	if dialect.TroubleOf(err) == dialect.Denied {
		s.doubtf("the errors that processes report cannot be read in %v: grant SELECT and UPDATE on seambus_rates", in)
		return nil
	}
	return err
}

// eraseSummaries removes the errors of an event. If it may not, the next search reports this.
func (in *inboxTables) eraseSummaries(ctx context.Context, topic string, r *record) error {
	err := in.summaries.Erase(ctx, inboxstore.Subscription{Group: r.group, Topic: topic}, r.source, r.id)
	if dialect.TroubleOf(err) == dialect.Denied {
		return nil
	}
	return err
}
