package sweep

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/internal/store/inboxstore"
)

// While a subscription is retired, another service may handle its events. The inbox records these periods,
// so that a repair does not mistake those events for lost ones.

// retirePoll is how often a retirement is tried again while another process still runs the subscription.
const retirePoll = 5 * time.Second

// RunRetirements records that subs are retired, each as soon as no process runs it on this inbox. The old
// replicas run it until the end of a rollout, and a service that shares the inbox may run it forever.
// RunRetirements logs errors, and returns when ctx is canceled.
func (s *Sweeper) RunRetirements(ctx context.Context, subs []inboxstore.Subscription) {
	recorded := make(map[inboxstore.Subscription]consume.Reading)
	for failing := false; ; {
		pending, err := s.retire(ctx, subs, recorded)
		if ctx.Err() != nil {
			return
		}
		if err != nil && !failing {
			s.cfg.Log.Get().WarnContext(ctx, "failed to record retired subscriptions", slog.Any("error", err))
		}
		failing = err != nil
		delay := s.cfg.Interval // a restore, or a deployment that was rolled back, may undo a retirement
		if pending || failing && dialect.TroubleOf(err) != dialect.Denied {
			delay = min(delay, retirePoll)
		}
		if !clock.Sleep(ctx, delay) {
			return
		}
	}
}

// retire reports whether a process still runs one of subs. recorded contains how far each subscription had
// read when this process last recorded its retirement.
func (s *Sweeper) retire(ctx context.Context, subs []inboxstore.Subscription, recorded map[inboxstore.Subscription]consume.Reading) (pending bool, _ error) {
	store := s.cfg.Store.Subscriptions
	presences, err := store.Presences(ctx)
	if err != nil {
		return false, fmt.Errorf("read seambus_rates: %w", err)
	}
	var retired map[inboxstore.Subscription]bool
	for _, sub := range subs {
		if presences.Of(sub).Members > 0 {
			pending = true
			continue
		}
		if retired == nil {
			if retired, err = store.Retired(ctx); err != nil {
				return false, fmt.Errorf("read seambus_audit: %w", err)
			}
		}
		reading, err := store.Reading(ctx, sub)
		if err != nil {
			return false, fmt.Errorf("read seambus_retentions: %w", err)
		}
		// A standalone router is not counted as a member, and would otherwise be retired again and again.
		if last, found := recorded[sub]; retired[sub] || found && last == reading {
			continue
		}
		if err := store.Retire(ctx, sub, reading); err != nil {
			return false, fmt.Errorf("write seambus_audit: %w", err)
		}
		recorded[sub] = reading
	}
	return pending, nil
}

// revive ends the retirement of the subscriptions that this process runs.
func (s *Sweeper) revive(ctx context.Context) error {
	groups := s.cfg.Served.topics()
	if len(groups) == 0 {
		return nil
	}
	retired, err := s.cfg.Store.Subscriptions.Retired(ctx)
	for sub := range retired {
		topics, served := groups[sub.Group]
		// A standalone router names no topics. Neither does a bus that has not subscribed yet.
		onRouter := served && !s.cfg.Served.onBus(sub.Group)
		if err == nil && (onRouter || slices.Contains(topics, sub.Topic)) {
			err = s.cfg.Store.Subscriptions.Revive(ctx, sub)
		}
	}
	if dialect.TroubleOf(err) == dialect.Denied { // the privileges on the audit log are optional
		return nil
	}
	return err
}
