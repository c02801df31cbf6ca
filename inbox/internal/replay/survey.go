package replay

import (
	"context"
	"sync"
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
	mu       sync.Mutex // held during the query, so that the other replays share its answer
	asked    time.Time
	found    map[inboxstore.Subscription]bool
	complete bool
}

// mayHaveWork returns false only if a query that began after since has found no lane of sub in replay.
func (s *Set) mayHaveWork(ctx context.Context, sub inboxstore.Subscription, since time.Time) bool {
	s.mu.Lock()
	replays := len(s.wakes)
	s.mu.Unlock()
	if replays < surveyFrom || !s.cfg.Store.Shared() { // on SQLite polls are rare
		return true
	}
	v := &s.survey
	v.mu.Lock()
	defer v.mu.Unlock()
	if !v.asked.After(since) {
		v.asked = time.Now()
		v.found, v.complete, _ = s.cfg.Store.Lanes.Replaying(ctx, surveyLanes) // the replays' own queries report an error
		if !v.complete {
			v.asked = time.Now() // an answer that excludes nothing cannot be too old
		}
	}
	return !v.complete || v.found[sub]
}

// wokenAt returns the time of the latest Wake.
func (s *Set) wokenAt() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.woken
}
