package bus

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/outage"
	"github.com/seambus/seambus/internal/ratelimit"
)

// WithRateLimit limits how many events a second a group gives to its handlers. The default is zero,
// which means no limit. Retries count, and so does each event of a batch. Events that reach no handler,
// such as duplicates, do not count. Waiting costs no attempt and is not part of the timeout.
//
// All subscriptions of a group that have a limit share it, so they need the same value and the same
// inbox. With [WithInbox] the processes of the group share it too, according to their work. Without an
// inbox each process has the whole limit.
func WithRateLimit(perSecond float64) SharedOption {
	return sharedOption{"bus.WithRateLimit", perSecond, func(s *shared) error {
		if perSecond < 0 || math.IsNaN(perSecond) || math.IsInf(perSecond, 0) {
			return fmt.Errorf("rate limit is %v, want a positive number of events a second, or 0 for no limit", perSecond)
		}
		s.rateLimit = perSecond
		return nil
	}}
}

// checkRates reports subscriptions that disagree about the limit of their group.
func checkRates(subs []*subscription) (found []*OptionError) {
	first := make(map[string]*subscription)
	for _, s := range subs {
		problem := ""
		switch other := first[s.group]; {
		case s.shared.rateLimit == 0:
		case other == nil:
			first[s.group] = s
		case other.shared.rateLimit != s.shared.rateLimit:
			problem = fmt.Sprintf("the rate limit is %v, but %s has %v", s.shared.rateLimit, other.name(), other.shared.rateLimit)
		case other.shared.inbox != s.shared.inbox:
			problem = fmt.Sprintf("it shares a rate limit with %s, but not the inbox", other.name())
		}
		if problem != "" {
			found = append(found, &OptionError{s.name(), "bus.WithRateLimit", problem, "a group has one limit; give both the same, or use two groups"})
		}
	}
	return found
}

// groupRate is the limit of a group in this process.
type groupRate struct {
	limiter *ratelimit.Limiter
	inbox   *inbox.Inbox // nil if the limit is not shared
}

// groupRates has the limits of a running bus, by group.
type groupRates map[string]groupRate

// of returns the limiter of s, or nil if s has no limit. It creates the limiter if necessary.
func (r groupRates) of(s *subscription) *ratelimit.Limiter {
	if s.shared.rateLimit == 0 {
		return nil
	}
	if _, ok := r[s.group]; !ok {
		r[s.group] = groupRate{ratelimit.New(s.shared.rateLimit, s.shared.inbox != nil), s.shared.inbox}
	}
	return r[s.group].limiter
}

// share starts the heartbeats of the limits that have an inbox.
func (r groupRates) share(start func(what string, run func(context.Context) error)) {
	for group, g := range r {
		if g.inbox != nil {
			start("rate limit of "+group, func(ctx context.Context) error { return g.inbox.ShareRate(ctx, group, g.limiter) })
		}
	}
}

var errNoPermit = fmt.Errorf("%w for the rate limit", errPostponed)

// awaitRate waits until the limit allows the event. Only the inbox's transaction can tell whether the
// event will reach its handler. So each event takes a permit, and returns it if it was not used.
func (c *consumer) awaitRate(ctx context.Context, held *turn, crashes int) error {
	if c.limiter == nil {
		return nil
	}
	state := consume.From(ctx)
	state.Permit = ratelimit.NewPermit(c.batcher == nil && crashes < suspectAfter)
	*held = append(*held, func() { c.limiter.Return(state.Permit) })
	err := c.awaitPermit(ctx, state.Permit)
	if err == nil && !state.Ticket.Alone && c.gate.Status(time.Now()).Phase == outage.Stopped { // an outage has begun meanwhile
		err = consume.Uncounted(errNoPermit)
	}
	if err != nil {
		state.Outcome = consume.Released
	}
	return err
}

// awaitRateAgain waits for those events of a batch that have used their permits in an earlier call.
func (c *consumer) awaitRateAgain(ctx context.Context, msgs []*message.Message) error {
	if c.limiter == nil {
		return nil
	}
	for _, msg := range msgs {
		if permit := permitOf(msg); permit != nil {
			if err := c.awaitPermit(ctx, permit); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *consumer) awaitPermit(ctx context.Context, permit *ratelimit.Permit) error {
	for c.limiter.Wait(ctx, c.pause.draining, permit) {
		if c.whyPaused(ctx) == nil {
			return nil
		}
		c.limiter.Return(permit) // other topics of the group can use it
		if c.waitWhilePaused(ctx) != nil {
			break
		}
	}
	return consume.Uncounted(errNoPermit)
}

// useRate notes that these events reach their handler now.
func (c *consumer) useRate(msgs ...*message.Message) {
	if c.limiter != nil {
		for _, msg := range msgs {
			c.limiter.Use(permitOf(msg))
		}
	}
}

// permitOf returns nil if a middleware has replaced the message's context.
func permitOf(msg *message.Message) *ratelimit.Permit {
	if state := consume.From(msg.Context()); state != nil {
		return state.Permit
	}
	return nil
}
