package replay

import (
	"context"
	"time"

	"github.com/seambus/seambus/internal/store/inboxstore"
)

const (
	// surveyFrom is the number of replays from which one query tells which of them have work.
	surveyFrom = 2
	// surveyLanes limits that query. With more lanes in replay, each replay asks for itself.
	surveyLanes = 1000
)

// survey is the latest answer to that query.
type survey struct {
	began time.Time // see inStep
	// turn is full during the query, so that the other replays share its answer. It is not a mutex,
	// because a replay that stops must not wait for a query that waits for a connection.
	turn     chan struct{}
	asked    time.Time
	found    map[inboxstore.Subscription]bool
	complete bool
}

// mayHaveWork returns false only if a query that began after since has found no lane of sub in replay.
func (s *Set) mayHaveWork(ctx context.Context, sub inboxstore.Subscription, since time.Time) bool {
	s.mu.Lock()
	replays := len(s.wakes)
	s.mu.Unlock()
	if replays < surveyFrom {
		return true
	}
	v := &s.survey
	select {
	case v.turn <- struct{}{}:
		defer func() { <-v.turn }()
	case <-ctx.Done():
		return true
	}
	if !v.asked.After(since) {
		v.asked = time.Now()
		v.found, v.complete, _ = s.cfg.Store.Lanes.Replaying(ctx, surveyLanes) // the replays' own queries report an error
		if !v.complete {
			v.asked = time.Now() // an answer that excludes nothing cannot be too old
		}
	}
	return !v.complete || v.found[sub]
}

// inStep shortens the pause of an idle replay, so that all replays poll at the same moment.
func (s *Set) inStep(pause time.Duration) time.Duration {
	return pause - time.Since(s.survey.began)%minPoll
}

// wokenAt returns the time of the latest Wake.
func (s *Set) wokenAt() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.woken
}
