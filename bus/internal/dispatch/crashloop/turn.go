package crashloop

import (
	"context"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/consume"
)

// turn is a lock that expires, so that a hanging handler cannot block other suspects.
type turn chan struct{}

func newTurn() turn { return make(turn, 1) }

// take waits for the turn, which lasts until end is called, but at most for ttl. If skip is closed
// first, take returns a nil function.
func (t turn) take(ctx context.Context, q queue, ttl time.Duration, skip <-chan struct{}) (end func(), err error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	select {
	case t <- struct{}{}:
	default:
		if !q.enter() {
			return nil, consume.ErrPostponed
		}
		defer q.leave()
		select {
		case t <- struct{}{}:
		case <-skip:
			return nil, nil
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	release := sync.OnceFunc(func() { <-t })
	timer := time.AfterFunc(ttl, release)
	return func() {
		timer.Stop()
		release()
	}, nil
}

// queue is a semaphore that limits the suspects that wait on a subscription's workers. The others
// are postponed. A nil queue has no limit.
type queue chan struct{}

func (q queue) enter() bool {
	select {
	case q <- struct{}{}:
		return true
	default:
		return q == nil
	}
}

func (q queue) leave() {
	if q != nil {
		<-q
	}
}
