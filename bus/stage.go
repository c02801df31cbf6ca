package bus

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/seambus/seambus/bus/internal/dispatch"
	"github.com/seambus/seambus/bus/internal/watch"
	"github.com/seambus/seambus/internal/flow/stopping"
)

// A run stops in three parts: the handlers, the groups that copy events for watchers, and the watchers.
// Handlers and requests may read a cache until they end, and the cache needs both of the later parts.

// stage is the subscriptions that stop together.
type stage struct {
	members []*member
	live    context.Context // of all deliveries
	cut     context.CancelFunc
	stop    context.CancelFunc // no handler begins after this call
	host    *dispatch.Host
	runner  *runner        // nil until the stage has started
	beside  sync.WaitGroup // goroutines that end with live
}

// newStage returns a stage with those members that copy events, or with the others. Its deliveries are
// cancelled when live ends. No handler begins after running has ended.
func (b *execution) newStage(live, running context.Context, all []*member, copiers bool) *stage {
	s := new(stage)
	s.live, s.cut = context.WithCancel(live)
	running, s.stop = context.WithCancel(running)
	s.host = b.newHost(s.live, running)
	for _, m := range all {
		if m.copies() == copiers {
			m.stage, s.members = s, append(s.members, m)
		}
	}
	return s
}

// own returns those of members that belong to s.
func (s *stage) own(members []*member) []*member {
	return slices.DeleteFunc(slices.Clone(members), func(m *member) bool { return m.stage != s })
}

// serve makes the router read from the members of s that have opened late.
func (s *stage) serve(late []*member, failed chan<- error) error {
	if late = s.own(late); len(late) == 0 {
		return nil
	}
	if err := s.runner.add(s.live, late); err != nil {
		return err
	}
	reportEnds(&s.beside, late, failed)
	return nil
}

// close follows the drain. It cancels the remaining handlers, and waits for them until last ends.
func (s *stage) close(last context.Context) error {
	defer s.beside.Wait()
	s.stop()
	if s.runner == nil {
		s.cut()
		closeAll(s.members)
		return nil
	}
	s.runner.leave()
	s.cut()
	return s.runner.close(last)
}

// watchRun is what still runs after the handlers have stopped.
type watchRun struct {
	copiers     *stage // nil after stopCopiers
	feeds       *watch.Feeds
	stopReading context.CancelFunc
	deadline    time.Time // of the handlers' drain
}

// leastTime is what a step gets if handlers or requests have used up the time of the stop.
const leastTime = time.Second

func until(at time.Time) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), max(time.Until(at), leastTime))
}

// stopCopiers gives the groups to the other processes. The watchers still get what those copy.
func (w *watchRun) stopCopiers() error {
	s := w.copiers
	if s == nil {
		return nil
	}
	w.copiers = nil
	s.stop()
	deadline, cancel := until(w.deadline)
	defer cancel()
	err := drain(deadline, s.members)
	last, end := until(w.deadline.Add(stopping.Grace))
	defer end()
	return errors.Join(err, s.close(last))
}

func (w *watchRun) stop() error {
	err := w.stopCopiers()
	w.stopReading()
	last, end := until(w.deadline.Add(stopping.Grace))
	defer end()
	if waitErr := w.feeds.Wait(last); waitErr != nil {
		return errors.Join(err, asDrainError(inGrace(last), waitErr))
	}
	return err
}
