package bus

import (
	"context"
	"fmt"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/internal/flow/newgroup"
	"github.com/seambus/seambus/internal/swap"
)

// admit runs the startup checks of a subscription before it changes anything on the broker or in the
// inbox. It returns an error if the subscription would split or reprocess events. After a change of
// broker, it makes the group wait.
func (b *beginner) admit(ctx context.Context) error {
	if swap.Kind(b.transport, b.Topic.Name()) == "" { // the broker has no earlier events, and no members in other processes
		return nil
	}
	pastErr := b.readPast(ctx)
	if pastErr != nil && !dialect.TroubleOf(pastErr).HidesTable() {
		return pastErr
	}
	if err := b.transport.Unopened(b.Topic.Name()); err != nil {
		return err
	}
	if err := b.awaitOwnGroup(ctx); err != nil {
		return err
	}
	switch {
	case pastErr != nil: // an inbox also works without privileges on that table
		return nil //nolint:nilerr // see above
	case b.past.Ran:
		return b.compareBroker(ctx)
	case b.beginningSet || b.watchers != nil:
		return nil
	}
	// The topic may not exist before Subscribe, which also explains missing privileges better.
	// confirm repeats a check that had no result.
	backlog, err := newgroup.Inspect(ctx, b.transport, b.Topic.Name(), b.Group)
	b.backlogUnknown = err != nil
	return b.unlessEstablished(ctx, backlog.Err())
}

// unlessEstablished returns refusal, unless the group has already handled events of the topic in this
// inbox, on a standalone router or with an early release.
func (b *beginner) unlessEstablished(ctx context.Context, refusal error) error {
	if refusal == nil {
		return nil
	}
	handled, err := b.inbox.HasHandled(ctx)
	if err != nil {
		return fmt.Errorf("%w; its earlier runs are unknown: %w", refusal, dialect.Explain(err))
	} else if handled {
		return nil
	}
	return refusal
}

func (b *beginner) compareBroker(ctx context.Context) error {
	current, former := swap.BrokerOf(b.transport, b.Topic.Name()), swap.Broker{Kind: b.past.Broker, ID: b.past.BrokerID}
	if !current.Replaces(former) {
		return nil
	}
	if leaves, err := b.move.Leaves(ctx, b.transport, former); err != nil || !leaves {
		return err
	}
	if err := b.inbox.Move(ctx, current.Kind, current.ID); err != nil {
		return fmt.Errorf("store the group's broker in seambus_retentions: %w", dialect.Explain(err))
	}
	return nil
}

// confirm completes the checks of a first start, after Subscribe and before any event is handled.
// b may be nil.
func (b *beginner) confirm(ctx context.Context) error {
	if b == nil || !b.first {
		return nil
	}
	if b.backlogUnknown {
		if err := b.unlessEstablished(ctx, b.confirmBacklog(ctx)); err != nil {
			return err
		}
	}
	return b.confirmOwnGroup(ctx)
}

// confirmTimeout limits how long each step of confirm retries.
const confirmTimeout = 10 * time.Second

// poll calls done with a growing delay until it returns true, timeout has passed or ctx is canceled.
// The last call begins after the timeout.
func poll(ctx context.Context, timeout time.Duration, done func() bool) {
	deadline := time.Now().Add(timeout)
	for delay := 20 * time.Millisecond; ; delay = min(2*delay, 500*time.Millisecond) {
		if last := time.Now().After(deadline); done() || last || !clock.Sleep(ctx, delay) {
			return
		}
	}
}

func (b *beginner) confirmBacklog(ctx context.Context) (err error) {
	var backlog newgroup.Backlog
	poll(ctx, confirmTimeout, func() bool {
		backlog, err = newgroup.Inspect(ctx, b.transport, b.Topic.Name(), b.Group)
		return err == nil
	})
	if err != nil {
		// err is not wrapped: if it matched transport.ErrUnreachable, the open subscription would be retried.
		return fmt.Errorf("the group is new, and its backlog is unknown (%s): restart the service, or %s", err.Error(), newgroup.Remedy(b.Topic.Name(), b.Group))
	}
	return backlog.Err()
}
