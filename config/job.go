package config

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/internal/flow/outboxlink"
	"github.com/seambus/seambus/outbox"
)

const (
	// publishedPoll is the shortest pause between two counts of a job's unpublished events.
	publishedPoll = 20 * time.Millisecond
	// lastCountTimeout limits the count that follows the shutdown of the relays.
	lastCountTimeout = 5 * time.Second
)

// awaitPublished is [shutdown.Parts.AwaitPublished].
func (s *Stack) awaitPublished(ctx context.Context) (result func() error) {
	var counters []func(context.Context) (int, error)
	for _, box := range s.relayed {
		counters = append(counters, outboxlink.Of(box).TrackUnpublished())
	}
	count := func(ctx context.Context) (total int, errs error) {
		for _, counter := range counters {
			n, err := counter(ctx)
			total, errs = total+n, errors.Join(errs, err)
		}
		return total, errs
	}
	for ctx.Err() == nil {
		began := time.Now()
		if n, err := count(ctx); n == 0 && err == nil {
			return func() error { return nil }
		}
		clock.Sleep(ctx, max(publishedPoll, 4*time.Since(began))) // a count reads the whole backlog
	}
	return func() error {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastCountTimeout)
		defer cancel()
		const remedy = "do not rerun the job: the next relay on this outbox publishes them"
		switch n, err := count(ctx); {
		case err != nil:
			return fmt.Errorf("%w (number unknown); %s: %w", outbox.ErrUnpublished, remedy, err)
		case n > 0:
			return fmt.Errorf("%w (%d remaining); %s; run `seambus status` to see the cause: "+
				"if the broker is slow, raise drain_timeout; if a topic has no consumers, list it under the unread setting", outbox.ErrUnpublished, n, remedy)
		}
		return nil
	}
}
