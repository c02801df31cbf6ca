package bus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/middleware"
)

// An event may kill the process that handles it. This costs an attempt for each event that the process
// was handling. After two such crashes in a row, an event is a suspect. The bus handles one suspect at
// a time, so that the next crash costs only its cause an attempt.

// crashLog is an attempt store that survives crashes.
type crashLog interface {
	// Interrupted returns an event's failures, and how many of its latest attempts have no result.
	Interrupted(ctx context.Context, k middleware.Key) (past []event.Failure, n int, err error)
}

// errPostponed is the error of a suspect that is delivered again later, because others are before it.
var errPostponed = errors.New("bus: the event was interrupted by crashes, and waits until it can be handled alone")

// oneSuspect is the middleware that lets one suspect pass at a time. It is outside the attempt count,
// so a suspect that has to wait has no attempt that a crash could use up.
func (b *Bus) oneSuspect(s *subscription, attempts crashLog) message.HandlerMiddleware {
	places := s.concurrency()
	waiting := make(chan struct{}, min(max(places/4, 1), places-1)) // the other places are for new events
	return func(next message.HandlerFunc) message.HandlerFunc {
		return func(msg *message.Message) ([]*message.Message, error) {
			past, interrupted, err := attempts.Interrupted(msg.Context(), middleware.KeyOf(msg))
			if err != nil && !errors.Is(err, event.ErrContract) { // the attempt count reports a contract break
				return nil, consume.Uncounted(fmt.Errorf("bus: look for crashes: %w", err))
			}
			consume.NotePast(msg, past)
			if interrupted < 2 {
				return next(msg)
			}
			consume.Of(msg).Suspect = true
			if err := b.awaitTurn(msg.Context(), s, waiting); err != nil {
				return nil, consume.Uncounted(err)
			}
			defer b.limitTurn(s)()
			return next(msg)
		}
	}
}

// awaitTurn returns nil when no other suspect is being handled in this process. If too many suspects
// wait already, or if the subscription drains, it returns an error.
func (b *Bus) awaitTurn(ctx context.Context, s *subscription, waiting chan struct{}) error {
	select {
	case <-s.pause.draining:
		return errPostponed
	default:
	}
	select {
	case b.turn <- struct{}{}:
		return nil
	default:
	}
	select {
	case waiting <- struct{}{}:
		defer func() { <-waiting }()
	default:
		return errPostponed
	}
	select {
	case b.turn <- struct{}{}:
		return nil
	case <-s.pause.draining:
		return errPostponed
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// limitTurn ends the turn of a suspect when its handler is overdue, so that a handler that never
// returns does not stop the others. The returned function ends the turn earlier.
func (b *Bus) limitTurn(s *subscription) (end func()) {
	release := sync.OnceFunc(func() { <-b.turn })
	timer := time.AfterFunc(cmp.Or(s.shared.timeout, DefaultTimeout)+closeGrace, release)
	return func() {
		timer.Stop()
		release()
	}
}
