package dispatch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/outage"
	"github.com/seambus/seambus/internal/observe/stall"
	"github.com/seambus/seambus/internal/recent"
	"github.com/seambus/seambus/internal/safetext/errtext"
)

// lockedTooLong is how long another transaction may lock an event before Bus.Health shows it. A claim
// that waits for the lock times out after the same time.
const lockedTooLong = 15 * time.Second

// health derives a subscription's health from the results of its attempts. The methods of
// [Subscription] at the end of this file read what it records.
type health struct {
	stall           *stall.Watch     // for Bus.Health
	monitor         *consume.Monitor // for seambus status; nil without an inbox, which stores the reports
	blocksOtherKeys bool             // an event that waits on the broker can block other keys

	mu          sync.Mutex
	lockedSince *recent.Map[consume.Key, time.Time] // by another transaction, such as a frozen process's
}

func newHealth(s *Subscription, blocksOtherKeys bool) *health {
	const ttl, maxEvents = time.Hour, 10_000
	h := &health{stall: s.stall, blocksOtherKeys: blocksOtherKeys, lockedSince: recent.New[consume.Key, time.Time](ttl, maxEvents)}
	if s.Attached != nil {
		h.monitor = s.monitor
	}
	return h
}

// recordAttempt records a settled attempt.
func (h *health) recordAttempt(d *delivery, v consume.Verdict) {
	h.recordProgress(d, v)
	if h.monitor != nil {
		h.recordRetry(d, v)
	}
}

// recordProgress detects a stall: failures that are not the handler's, which no retry limit ends, or
// a failing event that blocks other keys on the broker.
func (h *health) recordProgress(d *delivery, v consume.Verdict) {
	if h.staysLocked(d.attempt.Key, v.Cause) {
		h.stall.Blocked(v.Cause, v.Delay)
	}
	switch err := d.result.err; {
	case !wasAttempted(v, err):
	case err != nil && (v.Action == consume.GiveUp || !v.FromHandler()):
		h.stall.Failed(dbpool.Began(err), dialect.Explain(err))
	case err != nil && h.blocksOtherKeys && d.replayed(): // this says nothing about the events on the broker
	case err != nil && h.blocksOtherKeys:
		// The handler's error is not wrapped, because it must not make the process unready.
		h.stall.Waits(errors.New("other keys may wait behind a failing event: "+errtext.Clean(err)), v.Delay)
	default:
		h.stall.Worked()
	}
}

// recordRetry records whether the event has failed, and whether it is now waiting on the broker.
func (h *health) recordRetry(d *delivery, v consume.Verdict) {
	if d.result.err != nil && !d.replayed() {
		h.monitor.Retrying.Note(envelopeOf(d.msg), v)
	} else {
		h.monitor.Retrying.Forget(d.attempt.Key.Source, d.attempt.Key.ID)
	}
	if cause := cmp.Or(d.result.err, v.Cause); cause != nil && wasAttempted(v, cause) {
		h.monitor.Failed(consume.ExampleOf(envelopeOf(d.msg), cause), errors.Is(cause, event.ErrUnavailable))
	}
}

// recordPayloadOutage records that an event is waiting for the payload store.
func (h *health) recordPayloadOutage(d *delivery, v consume.Verdict) {
	// The error is not wrapped, because it must not make the process unready.
	h.stall.Blocked(errors.New("large events are waiting: "+errtext.Clean(v.Cause)), v.Delay)
	if h.monitor == nil {
		return
	}
	if !d.replayed() {
		h.monitor.Retrying.Note(envelopeOf(d.msg), v)
	}
	h.monitor.Failed(consume.ExampleOf(envelopeOf(d.msg), v.Cause), true)
}

// wasAttempted is false if the event was only postponed or interrupted.
func wasAttempted(v consume.Verdict, err error) bool {
	return v.Action != consume.Release && !errors.Is(err, consume.ErrPostponed)
}

// staysLocked records the error of an attempt, and reports whether its event is locked for too long.
func (h *health) staysLocked(k consume.Key, err error) bool {
	if err == nil { // the common case takes no lock
		return false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if !errors.Is(err, consume.ErrLocked) {
		h.lockedSince.Delete(k)
		return false
	}
	since := time.Now()
	if first := h.lockedSince.Get(k); first != nil {
		since = *first
	}
	h.lockedSince.Put(k, since)
	return time.Since(since) >= lockedTooLong
}

// recordTimeout records a call that has timed out while it was waiting for the inbox's database or
// for a dependency of the handler. It ignores other errors.
func (h *health) recordTimeout(took time.Duration, err error) {
	switch {
	case errors.Is(err, dialect.ErrNoAnswer):
		h.stall.Hung(err)
	case errors.Is(err, context.DeadlineExceeded) && took >= stall.After:
		h.stall.Hung(fmt.Errorf("an attempt has timed out after %v: %w", took.Round(time.Second), context.DeadlineExceeded))
	}
}

// Stalled returns an error if deliveries are failing for a reason other than the handler.
func (s *Subscription) Stalled() error { return s.stall.Err() }

// Delays returns an error for each reason why events are waiting: a pause, a backfill, overdue calls
// or an outage.
func (s *Subscription) Delays(ctx context.Context) error {
	var backfill error
	if waits := s.Waits.Load(); waits != nil {
		backfill = (*waits)(ctx)
	}
	return errors.Join(s.WhyPaused(ctx), backfill, s.overdueErr(), s.breaker.Load().healthErr())
}

var errWatcherHangs = errors.New("a watcher has not returned, which blocks all watchers of the topic in this process")

// overdueErr returns an error if a call is still running after its timeout.
func (s *Subscription) overdueErr() (err error) {
	handlers, watchers := s.monitor.Running.Overdue()
	if handlers > 0 {
		err = fmt.Errorf("%d handler calls are still running after their timeout: the handler must return when its context is canceled", handlers)
	}
	if watchers > 0 {
		err = errors.Join(err, errWatcherHangs)
	}
	return err
}

// InOutage reports whether the subscription is waiting for the end of an outage.
func (s *Subscription) InOutage() bool {
	return s.breaker.Load().status(time.Now()).Phase >= outage.Stopped
}

// Monitor returns the record of the subscription's running calls and recent failures.
func (s *Subscription) Monitor() *consume.Monitor { return s.monitor }

// Reporter returns the source of the reports that the inbox stores for seambus status. version is
// that of Seambus.
func (s *Subscription) Reporter(version string) consume.Reporter {
	o := &s.Settings
	member := consume.Member{
		Version: version, Started: time.Now(), Timeout: o.Timeout, Concurrency: s.AtOnce(),
		Attempts: o.Retry.Attempts(), LongestDelay: o.Retry.Longest(), RateLimit: o.RateLimit,
	}
	return consume.Reporter{Monitor: s.monitor, Standby: s.standby, Topic: s.Topic.Name(), Group: s.Group, Snapshot: func() consume.Snapshot {
		if s.InOutage() {
			return s.monitor.Snapshot(member, s.breaker.Load().status(time.Now()).Since, true)
		}
		return s.monitor.Snapshot(member, s.stall.Since(), false)
	}}
}
