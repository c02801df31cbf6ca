// Package standby tells a transport that its process cannot handle events, because the inbox's database
// is unavailable. The process cannot know whether other processes reach the database, so there are four
// rules:
//
//  1. After [After] without the database, the process goes on standby. Its members say so on the broker,
//     and keep their share.
//  2. A member hands its share over when another member has worked for [HandOverAfter]. So nothing moves
//     if all processes lose the database, even if they notice this at different times. The members of a
//     queue cannot see each other. They stop receiving first, so that a message is returned only once.
//  3. A member that cannot know whether another one works waits rather than repeats a first step of
//     bus.Call, for up to [KeepCallsFor].
//  4. When the database answers, the standby ends at once.
//
// Read in this order: dbpool's lost.go notices the loss, the inbox's report.go sets the [Signal], the
// delivery engine's standby.go follows it, and each transport's standby.go acts on its broker.
package standby

import (
	"context"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/flow/clock"
)

const (
	// After is how long the database must be unavailable before a process goes on standby.
	After = 15 * time.Second
	// HandOverAfter is longer than an idle process needs to notice an outage. It finds a read-only server
	// only with its next write, and it writes every 20 seconds.
	HandOverAfter = 25 * time.Second
	// KeepCallsFor is well above the two minutes that the failover of a managed database may need.
	KeepCallsFor = 10 * time.Minute
)

// Signal says whether the process of a subscription is on standby. It is safe for concurrent use.
type Signal struct {
	handOverAfter time.Duration

	mu    sync.Mutex
	on    context.Context // of the current standby, or nil
	end   context.CancelFunc
	begun chan struct{} // closed when the next standby begins
}

// NewSignal returns a signal that is off. The product passes [HandOverAfter].
func NewSignal(handOverAfter time.Duration) *Signal {
	return &Signal{handOverAfter: handOverAfter, begun: make(chan struct{})}
}

// Set begins or ends a standby. Repeated calls with the same value have no effect.
func (s *Signal) Set(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case on && s.on == nil:
		s.on, s.end = context.WithCancel(context.Background())
		close(s.begun)
	case !on && s.on != nil:
		s.end()
		s.on = nil
		s.begun = make(chan struct{})
	}
}

// On reports whether the process is on standby.
func (s *Signal) On() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.on != nil
}

// Each calls fn for each standby, one after the other, until ctx ends. The context of fn ends with the
// standby or with ctx. If fn returns earlier, Each waits for that.
func (s *Signal) Each(ctx context.Context, fn func(context.Context)) {
	for ctx.Err() == nil {
		s.mu.Lock()
		on, begun := s.on, s.begun
		s.mu.Unlock()
		if on == nil {
			select {
			case <-begun:
			case <-ctx.Done():
			}
			continue
		}
		during, cancel := context.WithCancel(ctx)
		unwatch := context.AfterFunc(on, cancel)
		fn(during)
		<-during.Done()
		unwatch()
		cancel()
	}
}

// checks is how often AwaitOthers asks within the time before a handover.
const checks = 10

// AwaitOthers returns true when othersWork has returned true for the time before a handover, and false
// when ctx ends. An error neither counts as an answer nor starts the time again.
func (s *Signal) AwaitOthers(ctx context.Context, othersWork func(context.Context) (bool, error)) bool {
	var since time.Time
	for ctx.Err() == nil {
		switch work, err := othersWork(ctx); {
		case err != nil:
		case !work:
			since = time.Time{}
		case since.IsZero():
			since = time.Now()
		case time.Since(since) >= s.handOverAfter:
			return ctx.Err() == nil
		}
		clock.Sleep(ctx, s.handOverAfter/checks)
	}
	return false
}
