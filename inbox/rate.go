package inbox

import (
	"context"
	"fmt"
	"time"

	"github.com/seambus/seambus/internal/dialect"
	"github.com/seambus/seambus/internal/ratelimit"
)

// ShareRate divides a rate limit among the processes of a group until ctx ends. Only the bus calls it;
// use bus.WithRateLimit. It returns an error if it lacks the rights to seambus_rates from the start.
func (in *Inbox) ShareRate(ctx context.Context, group string, limiter *ratelimit.Limiter) error {
	update := func(ctx context.Context, change func(string, time.Time) (string, error)) error {
		defer in.queue.enter(ctx)()
		return in.store.UpdateShares(ctx, group, change)
	}
	var joined, failing bool
	return limiter.Share(ctx, update, func(err error) error {
		switch {
		case !joined && dialect.TroubleOf(err).HidesTable():
			return fmt.Errorf("inbox: grant SELECT, INSERT and UPDATE on seambus_rates: %w", err)
		case err != nil && !failing:
			in.log.Get().WarnContext(ctx, "share of the rate limit not renewed", "group", group, "error", err)
		case err == nil && failing:
			in.log.Get().InfoContext(ctx, "share of the rate limit renewed again", "group", group)
		}
		joined, failing = joined || err == nil, err != nil
		return nil
	})
}
