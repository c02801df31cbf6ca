package drill

import (
	"context"
	"errors"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/flow/outage"
	"github.com/seambus/seambus/middleware"
)

var errDown = errors.New("drill: the handler's dependency is down")

// retryOptions returns a policy whose attempts end within the handler's outage. With the default
// policy, events would survive a short drill even if the subscription did not notice the outage.
func (p *path) retryOptions() []bus.Option {
	if p.cfg.Name != HandlerOutage {
		return nil
	}
	delay := max(p.cfg.For/time.Duration(p.cfg.Scale)/5, time.Millisecond)
	policy := middleware.RetryPolicy{MaxAttempts: 4, InitialDelay: min(delay, time.Minute), Multiplier: 1, Jitter: func() float64 { return 1 }}
	return []bus.Option{bus.WithRetry(policy), bus.WithOutageWait(outage.DefaultLimit + p.cfg.For)}
}

// callSystem stands for a system that the handler needs. It is down from the first call on.
func (p *path) callSystem() error {
	if p.cfg.Name != HandlerOutage {
		return nil
	}
	p.back.CompareAndSwap(nil, new(time.Now().Add(p.cfg.For/time.Duration(p.cfg.Scale))))
	if time.Now().After(*p.back.Load()) {
		return nil
	}
	p.faults.Add(1)
	if p.cfg.Orders < outage.Keys { // too few keys to notice an outage, so the handler must say it
		return bus.Unavailable(errDown)
	}
	return errDown
}

// handlerOutage places the orders during a pause, so that events of many keys meet the outage.
func (p *path) handlerOutage(ctx context.Context) error {
	if err := p.bus.Pause(p.topic, Group); err != nil {
		return err
	}
	_, err := p.orders(ctx, 0, p.cfg.Orders, 0)
	if err == nil {
		err = p.awaitPublished(ctx, min(p.cfg.Orders, outage.Keys)) // fewer keys could use up their attempts before the outage is noticed
	}
	if err = errors.Join(err, p.bus.Resume(p.topic, Group)); err != nil {
		return err
	}
	return sleep(ctx, p.cfg.For/time.Duration(p.cfg.Scale))
}

// awaitPublished waits for n published events, at most for as long as patience.
func (p *path) awaitPublished(ctx context.Context, n int) error {
	for began := time.Now(); time.Since(began) < patience; {
		if c, err := p.tables.count(ctx); err != nil || c.Published >= int64(n) {
			return err
		}
		if err := sleep(ctx, 20*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}
