package erase

import (
	"context"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/fate"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/internal/store/scan"
)

// findStarts reads since when the broker has served each group that seems to be younger than a selected
// event. If the group has got an earlier event, it has lost the selected one. The result is kept for the
// next runs, because the erasure may remove that earlier event.
func (in *inboxTables) findStarts(ctx context.Context, s *search) error {
	for _, sub := range in.groups {
		g := in.settings.Of(sub.Topic, sub.Group)
		tooOld := func(it *item) bool {
			return it.selected && it.Topic == sub.Topic && s.fate(it, sub, g.Facts, nil).State == fate.BeforeGroup
		}
		if facts, found := in.learned[sub]; found {
			g.Facts = facts
		} else if slices.ContainsFunc(s.items, tooOld) {
			if err := s.learnStart(ctx, g); dialect.TroubleOf(err) == dialect.Denied {
				g.Facts.Began = time.Time{}
			} else if err != nil {
				return err
			}
			in.learned[sub] = g.Facts
		}
	}
	return nil
}

// learnStart tells the facts of a group about its events from before its first start.
func (s *search) learnStart(ctx context.Context, g *inboxstore.GroupReader) error {
	past, err := g.PastEnd(ctx)
	if err != nil {
		return err
	}
	g.Facts.Backfilled = past > 0
	learn := func(rows []outboxstore.Entry) error {
		rows = slices.DeleteFunc(rows, func(r outboxstore.Entry) bool { return !r.Published.Before(g.Facts.Began) })
		ids := make([]scan.Identity, len(rows))
		for i := range rows {
			ids[i] = rows[i].Identity
		}
		receipts, err := g.Receipts(ctx, ids)
		for i, id := range ids {
			if r := receipts[id]; r.State != "" {
				g.Facts.Learn(&fate.Event{Row: rows[i].State.String(), Published: rows[i].Published}, r.Place != 0)
			}
		}
		return err
	}
	for _, o := range s.outboxes {
		box, err := outboxstore.OpenReader(ctx, o.DB, o.Prefix, time.Time{})
		if err != nil {
			return err
		}
		rows, err := box.Numbers(ctx, g.Topic, time.Time{}, box.Last)
		if err == nil {
			err = box.Walk(ctx, rows, learn)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
