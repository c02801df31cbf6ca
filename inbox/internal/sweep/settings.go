package sweep

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/crash"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/inboxstore"
)

const (
	// stopPatience limits how long storeAtStop delays a shutdown.
	stopPatience = 2 * time.Second
	// sweepPatience limits how long the broker delays a sweep. Without its answer, verify knows less.
	sweepPatience = 10 * time.Second
)

// storeSettings stores the retentions and the types of this inbox's subscriptions, and waits for the
// broker for at most patience. It returns the retentions of all subscriptions even if storing the types
// fails, and nil after other errors.
func (s *Sweeper) storeSettings(ctx context.Context, starting bool, patience time.Duration) (*retentions, error) {
	added := s.cfg.Served.added.Load()
	reviveErr := sweepError("record that a retired subscription runs again", s.revive(ctx))
	brokers := s.askBrokers(ctx, patience/2)
	r, err := s.retentions(ctx, starting, brokers)
	if err != nil {
		return nil, sweepError("store retentions", err)
	}
	if r.stored {
		if err := s.storeTypes(ctx, patience, brokers); err != nil {
			return r, sweepError("store types", err)
		}
	}
	if reviveErr == nil {
		s.covered.Store(added)
	}
	return r, reviveErr
}

// storeTypes stores the types of the subscriptions that have a row among the retentions.
func (s *Sweeper) storeTypes(ctx context.Context, patience time.Duration, known brokers) (err error) {
	asking, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for key, value := range s.cfg.Served.types.Range {
		sub, t := key.(inboxstore.Subscription), value.(consume.Types).Measured(asking)
		err = errors.Join(err, s.cfg.Store.Subscriptions.UpdateTypes(ctx, sub, s.withReading(t.After, t, known[sub])))
	}
	return err
}

// storeAtStop stores the settings in place of a sweep that was due for a new subscription. Without them, the
// status and verify cannot judge the group, and other services do not know its retentions. If no such sweep
// was due, it only confirms the types, because the next release may have replaced the settings.
func (s *Sweeper) storeAtStop(ctx context.Context) {
	if crash.At(ctx, crash.Stopping) != nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopPatience)
	defer cancel()
	var err error
	if s.covered.Load() < s.cfg.Served.added.Load() {
		_, err = s.storeSettings(ctx, false, stopPatience/2)
	} else {
		err = s.confirmTypes(ctx, stopPatience/2)
	}
	if err != nil {
		s.cfg.Log.Get().WarnContext(ctx, "failed to store group settings at shutdown", slog.Any("error", err))
	}
}

// confirmTypes stores that this process has ignored its types until now. Otherwise, if the next release
// handles such a type, the events since the last sweep would look like those that a restore has lost.
// It also stores how far the groups have read.
func (s *Sweeper) confirmTypes(ctx context.Context, patience time.Duration) error {
	known := s.askBrokers(ctx, patience/2)
	asking, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for key, value := range s.cfg.Served.types.Range {
		sub, t := key.(inboxstore.Subscription), value.(consume.Types)
		if !t.Ignores() && t.Ask == nil {
			continue
		}
		t = t.Measured(asking)
		err := s.cfg.Store.Subscriptions.UpdateTypes(ctx, sub, s.withReading(t.Confirm, t, known[sub]))
		if err != nil && dialect.TroubleOf(err) != dialect.Denied { // each sweep reports missing rights
			return err
		}
	}
	return nil
}
