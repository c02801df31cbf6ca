package sweep

import (
	"context"
	"log/slog"
	"slices"

	"github.com/seambus/seambus/internal/store/inboxstore"
)

// warnOfSuccessors warns of each new group of a plain router that may be a renamed one. A bus checks
// the backlog instead, but a router starts without asking the inbox. It must run before the retentions are stored.
func (s *Sweeper) warnOfSuccessors(ctx context.Context, running []inboxstore.Subscription, stored map[inboxstore.Subscription]inboxstore.Retention) {
	fresh := slices.DeleteFunc(slices.Clone(running), func(sub inboxstore.Subscription) bool {
		_, known := stored[sub]
		return known || s.cfg.Served.onBus(sub.Group)
	})
	if len(fresh) == 0 || len(stored) == 0 {
		return
	}
	inspector, err := inboxstore.NewInspector(s.cfg.DB)
	var found []inboxstore.Successor
	if err == nil {
		found, err = inspector.Successors(ctx, running)
	}
	if err != nil && ctx.Err() == nil {
		s.cfg.Log.Get().WarnContext(ctx, "failed to compare new groups with earlier ones", slog.Any("error", err))
	}
	for _, sub := range found {
		if !slices.Contains(fresh, sub.Subscription) {
			continue
		}
		s.cfg.Log.Get().WarnContext(ctx, "new group may apply the events of an earlier group again",
			slog.String("topic", sub.Topic), slog.String("group", sub.Group), slog.String("earlier_group", sub.Old),
			slog.String("remedy", inboxstore.RenameAdvice))
	}
}
