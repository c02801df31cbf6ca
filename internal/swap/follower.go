package swap

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/flow/clock"
)

// pollEvery is how often a member reads its group's progress during a change.
const pollEvery = 500 * time.Millisecond

// follower keeps one member's view of its group's progress, and decides by it which messages wait.
type follower struct {
	*Group
	router *broker.Routes
	route  broker.Route
	spares *spares

	view     atomic.Pointer[view]
	updating chan struct{}         // full during an update, so that an older view never replaces a newer one
	refusals chan error            // why a message waits
	unknown  atomic.Pointer[error] // why the old transport does not open the gates
}

// view is a progress that does not change. It is nil until it was read.
type view struct {
	*Progress
	replaced chan struct{}
}

func newFollower(r *broker.Routes, g *Group) *follower {
	f := &follower{Group: g, router: r, route: r.Route(g.Topic), spares: newSpares(), updating: make(chan struct{}, 1), refusals: make(chan error, 1)}
	f.view.Store(&view{replaced: make(chan struct{})})
	f.unknown.Store(new(error))
	return f
}

// moving reports whether this member reads both transports of the group's change.
func (f *follower) moving(p *Progress) bool {
	return p != nil && f.route.From != "" && f.route == p.Route
}

// follow enters the member's route, and then reads the progress and reports why the group waits.
// Outside a change it runs no statements; see [Progress.keepSource].
func (f *follower) follow(ctx context.Context) {
	defer f.reason.Store(nil)
	var refusal error
	for entered := false; ; {
		p, err := f.update(ctx, nil, func(p *Progress) {
			if p.Transport == "" {
				p.Transport, entered = origin(f.router, f.route, p.handled), false
			}
			if !entered {
				p.enter(f.route)
			}
			p.keepSource(f.route, f.Retention)
		})
		if ctx.Err() != nil {
			return
		}
		if err == nil {
			entered = entered || f.route.From == "" || f.moving(p)
			err = cmp.Or(refusal, f.waits(p))
		}
		f.report(err)
		if err == nil && f.route.From == "" {
			var renew <-chan time.Time
			if p.hasLeft(f.route) && p.LeftUntil != 0 {
				renew = time.After(renewEvery)
			}
			select {
			case refusal = <-f.refusals:
			case <-renew:
			case <-ctx.Done():
			}
			continue
		}
		clock.Sleep(ctx, pollEvery)
		select {
		case refusal = <-f.refusals:
		default:
			refusal = nil
		}
	}
}

func (f *follower) waits(p *Progress) error {
	switch {
	case f.route.Force:
		return nil
	case !f.moving(p):
		return p.Lacks(f.route.Names()[0])
	}
	if unknown := *f.unknown.Load(); unknown != nil && len(p.Closed) > 0 {
		return fmt.Errorf("%w: %w", p.Waits(), unknown)
	}
	if err := p.Waits(); err == nil || len(p.Closed) > 0 || p.OldOnly != "" {
		return err
	}
	// The group learns about producers only from their messages, so waiting does not help an idle topic.
	return fmt.Errorf("%w; if the topic is idle, run `seambus swap status --record` after deploying its producers", p.Waits())
}

// update changes the stored progress and the view. If seen is not nil, it does nothing if that view was
// replaced meanwhile: many messages bring the same news.
func (f *follower) update(ctx context.Context, seen *view, change func(*Progress)) (*Progress, error) {
	select {
	case f.updating <- struct{}{}:
		defer func() { <-f.updating }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if v := f.view.Load(); seen != nil && seen != v {
		return v.Progress, nil
	}
	p, err := f.Inbox.Update(ctx, f.Subscription, change)
	if err != nil {
		return nil, unreadable(err)
	}
	close(f.view.Swap(&view{p, make(chan struct{})}).replaced)
	return p, nil
}

// admit waits until msg may be handled, or skipped as a left-over copy. ok is false if ctx ends first.
func (f *follower) admit(ctx context.Context, on string, msg *message.Message, m mark) (skip, ok bool) {
	var copied *spare
	defer func() { f.spares.release(copied) }()
	for released := false; ; {
		v := f.view.Load()
		var err error
		if m.aged, err = f.aged(ctx, m); err == nil {
			err = f.judge(ctx, v, on, msg, m)
		}
		var spareEnds <-chan struct{}
		switch {
		case errors.Is(err, errGateClosed):
		case err != nil:
			f.refuse(ctx, err)
		case released || !f.isSpare(v.Progress, on, m):
			return v.leftOver(on, m), true
		default:
			if copied == nil {
				copied = f.keepSpare(msg, m)
			}
			spareEnds = copied.released
		}
		select {
		case <-v.replaced:
		case <-spareEnds:
			released = true
		case <-ctx.Done():
			return false, false
		}
	}
}

// keepSpare begins the wait of a spare. It ends at once if the spare can have no effect.
func (f *follower) keepSpare(msg *message.Message, m mark) *spare {
	producer, id, handled := f.Identify(msg)
	one := &spare{records: []record{{producer, id}}, uuid: msg.UUID, source: m.other(), sent: m.sent, since: time.Now(), released: make(chan struct{})}
	if note, possible := f.noteAbout(msg); possible {
		one.records = append(one.records, note)
	}
	if handled {
		f.spares.add(one)
	} else {
		close(one.released)
	}
	return one
}

// refuse tells [follower.follow] why a message waits.
func (f *follower) refuse(ctx context.Context, why error) {
	if ctx.Err() != nil {
		return
	}
	select {
	case f.refusals <- why:
	default:
	}
}

// judge first stores what the message shows. It is then stored before the message is acknowledged, and
// so before a gate opens because of that.
func (f *follower) judge(ctx context.Context, v *view, on string, msg *message.Message, m mark) error {
	if v.Progress == nil {
		return errGateClosed
	}
	news := func(p *Progress) func(*Progress) {
		if !f.moving(p) {
			return p.learnAlone(on, m)
		}
		return p.learn(on, fmt.Sprintf("%.200s", cmp.Or(msg.Metadata[header.Source], "a foreign producer")), m)
	}
	if news(v.Progress) == nil {
		return v.refuses(f.route, on, m)
	}
	_, err := f.update(ctx, v, func(p *Progress) {
		if apply := news(p); apply != nil {
			apply(p)
		}
	})
	return cmp.Or(err, errGateClosed) // the next view decides
}
