package swap

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"slices"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/transport"
)

// countDelay is how long a broker may take to include a message in its count. SQS needs a minute.
const countDelay = time.Minute

var (
	errOnlyCounts = errors.New("that broker only reports a message count, which must be zero a minute from now or later; or run `seambus swap status --record`")
	errCannotTell = errors.New("that transport cannot report its backlog: run `seambus swap status --record`")
)

// openGates opens the closed gates when the group has finished what the old transport has now.
func (f *follower) openGates(ctx context.Context) {
	for ctx.Err() == nil {
		v := f.view.Load()
		if f.moving(v.Progress) && len(v.Closed) > 0 && f.awaitBarrier(ctx, v.Progress) {
			_, err := f.update(ctx, nil, func(p *Progress) {
				if p.Entered == v.Entered { // another member may have been faster, and have seen more since
					p.Pass(stillClosed(v.Progress, p))
				}
			})
			f.unknown.Store(&err)
		}
		select {
		case <-v.replaced:
		case <-ctx.Done():
		}
	}
}

func stillClosed(before, now *Progress) []Change {
	return slices.DeleteFunc(slices.Clone(before.Closed), func(c Change) bool { return !slices.Contains(now.Closed, c) })
}

// awaitBarrier returns false if ctx ends, or if another process opens the gates.
func (f *follower) awaitBarrier(ctx context.Context, p *Progress) bool {
	b := barrier{Subscription: f.Subscription, began: time.Now(), seed: maphash.MakeSeed()}
	for ctx.Err() == nil && len(stillClosed(p, f.view.Load().Progress)) > 0 {
		asked := time.Now()
		passed, err := b.passed(ctx, f.router.Part(f.route.From))
		if f.unknown.Store(&err); passed {
			return true
		}
		clock.Sleep(ctx, min(max(pollEvery, 4*time.Since(asked)), time.Minute)) // a long backlog is expensive to read
	}
	return false
}

// barrier stands for the messages that a broker had for a group at one moment.
type barrier struct {
	transport.Subscription
	began time.Time
	seed  maphash.Seed
	left  map[uint64]bool // hashes of their ids; nil before the first answer
}

// passed reports whether the group has finished these messages. The error says why that is unknown.
func (b *barrier) passed(ctx context.Context, t broker.Transport) (bool, error) {
	switch {
	case t.Can(broker.Peek):
		left := make(map[uint64]bool)
		err := t.Peek(ctx, b.Topic, b.Group, func(msg *message.Message) {
			if id := maphash.String(b.seed, msg.UUID); b.left == nil || b.left[id] {
				left[id] = true
			}
		})
		if err != nil {
			return false, fmt.Errorf("cannot query that broker: %w", err)
		}
		b.left = left
		return len(left) == 0, nil
	case t.Can(broker.Lag):
		if time.Since(b.began) < countDelay {
			return false, errOnlyCounts
		}
		for range 3 { // the count is approximate
			if n, err := t.Lag(ctx, b.Topic, b.Group); errors.Is(err, errors.ErrUnsupported) {
				return false, fmt.Errorf("%w (%w)", errCannotTell, err)
			} else if err != nil {
				return false, fmt.Errorf("cannot query that broker: %w", err)
			} else if n != 0 {
				return false, errOnlyCounts
			}
		}
		return true, nil
	}
	return false, errCannotTell
}
