package outbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/eventid"
	"github.com/seambus/seambus/internal/flow/quiet"
	"github.com/seambus/seambus/internal/safetext/errtext"
	store "github.com/seambus/seambus/internal/store/outboxstore"
)

// requestPoll is how often a process with schedules looks for an operator's "run now".
const requestPoll = 2 * time.Second

// runRequests is the state of these polls during one run.
type runRequests struct {
	began, wake time.Time
	failing     bool
	hints       *quiet.Watch
}

// rest returns the time until the next poll. In a testing/synctest bubble, whose clock has no monotonic
// reading, polls become rarer. Otherwise a test that lets a year pass would run millions of them.
func (q *runRequests) rest(now time.Time) time.Duration {
	if virtual := now == now.Round(0); virtual { //nolint:staticcheck // Equal ignores the monotonic reading
		return min(max(now.Sub(q.began)/10, requestPoll), store.RunExpiry/2)
	}
	return requestPoll
}

// pollRequests records the events that operators have requested, if it is time to look. A failure does not
// delay the regular times. The request stays, and the next poll tries again.
func (s *scheduler) pollRequests(ctx context.Context, q *runRequests, all []*recurring) {
	if time.Now().Before(q.wake) {
		return
	}
	var err error
	if !q.hints.SkipsPoll() || q.failing {
		err = s.serveRequests(ctx, all)
	}
	if err != nil && !q.failing && ctx.Err() == nil {
		s.log.Get().WarnContext(ctx, "requests to run a schedule cannot be served, trying again", "outbox", s.cfg.label(), "error", errtext.Clean(err))
	}
	now := time.Now()
	q.failing, q.wake = err != nil, now.Add(q.rest(now))
}

func (s *scheduler) serveRequests(ctx context.Context, all []*recurring) error {
	on := slices.DeleteFunc(slices.Clone(all), func(r *recurring) bool { return !r.started || r.plan.String() == ScheduleOff })
	if len(on) == 0 { // the table may be missing
		return nil
	}
	open, err := s.store.Runs.Open(ctx, s.cfg.source)
	for i := range open {
		run := &open[i]
		at := slices.IndexFunc(on, func(r *recurring) bool { return r.name == run.Name })
		if at < 0 || !run.Waits() {
			continue
		}
		if failed := s.serveRequest(ctx, on[at], run); failed != nil {
			err = errors.Join(err, fmt.Errorf("schedule %q: %w", run.Name, failed))
		}
	}
	return err
}

// serveRequest records the event of a request, unless another process is first. The schedule's own row
// stays as it is.
func (s *scheduler) serveRequest(ctx context.Context, r *recurring, run *store.Run) error {
	e, err := r.event(run.At.Truncate(time.Second).In(cmp.Or(s.cfg.timings[r.name].zone, r.zone)))
	if err != nil {
		return err
	}
	id := run.EventID()
	won, err := s.store.Runs.Finish(ctx, run, func(ctx context.Context, tx dialect.Querier) error {
		return s.recordTick(eventid.With(ctx, func([]byte) string { return id }), tx, r, e)
	})
	if won {
		s.producer.Committed()
		s.log.Get().InfoContext(ctx, "requested event of a schedule recorded", "outbox", s.cfg.label(), "schedule", r.name, "event_id", id)
	}
	return err
}
