package relay

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/internal/db/hint"
	store "github.com/seambus/seambus/internal/store/outboxstore"
)

// An idle relay polls with an exponential backoff, from firstIdlePoll up to longestPoll.
const (
	firstIdlePoll = 200 * time.Millisecond
	// listeningPoll is for a relay that gets notifications from a listener of the program. It is not the
	// default, because rows of plain SQL, or of a commit without Committed, come without a notification.
	// pgx pings a connection that was idle for a second, so a longer time saves nothing.
	listeningPoll = 750 * time.Millisecond
)

// poller decides when the relay looks for rows although nothing has woken it.
type poller struct {
	cfg      *Config
	store    *store.Store
	notifier *notifier

	interval time.Duration // between polls while nothing wakes the relay
	at       time.Time     // of the next poll

	longestAlone time.Duration // the longest interval of a relay that is alone on SQLite

	expectUntil time.Time   // see expectMore
	notified    atomic.Bool // another process has sent a notification; set by the listener
}

// plan returns the time of the next poll. For active and polled, see [runner.next]; for alone, [lease.alone].
func (p *poller) plan(now time.Time, active, polled, alone bool) time.Time {
	switch {
	case p.cfg.Poll > 0:
		p.interval = p.cfg.Poll
	case active:
		p.interval = firstIdlePoll
	case polled:
		p.interval = min(2*p.interval, p.longestPoll(alone))
	default:
		p.interval = min(p.interval, p.longestPoll(alone))
	}
	if polled { // not after any read: a pipeline with a backlog would postpone the polls of the others
		p.at = now.Add(p.interval)
	}
	// The interval may have become shorter since the last poll, for example because a second relay has started.
	p.at = earliest(p.at, now.Add(p.interval))
	if p.notifier.burstUntil.Load() > int64(now.Sub(p.notifier.created)) { // a transaction may commit without waking the relay
		p.at = earliest(p.at, now.Add(burstEvery))
	}
	if now.Before(p.expectUntil) {
		p.at = earliest(p.at, now.Add(readPause))
	}
	return p.at
}

// longestPoll returns up to which interval the polls of an idle relay become rarer.
func (p *poller) longestPoll(alone bool) time.Duration {
	switch {
	case p.cfg.Listener.Requested() && p.cfg.Hints.Listening():
		return listeningPoll
	case !p.store.Shared() && alone:
		return p.longestAlone
	default: // other processes may record events
		return firstIdlePoll
	}
}

// onNotification receives a notification, on the goroutine of the listener.
func (p *poller) onNotification(h hint.Hint) {
	switch {
	case h.Parts == hint.Anything: // from an operator, or a relay that has released ranges
		p.notifier.Changed()
	case h.Parts == polling:
		p.notifier.quietUntil.Store(int64(time.Since(p.notifier.created) + quietFor))
	case p.notifier.mayOwn(store.Mask(h.Parts)):
		p.notified.Store(true)
		p.notifier.Wake()
	}
}

// expectMore follows a read that found all pending rows. If rows of other processes arrive so fast that the
// relay pauses between reads, notifications would only cost time in all processes. The relay then polls for
// a while and, if it has all ranges, asks the others to send none.
func (p *poller) expectMore(now time.Time, rows int, readAt time.Time) {
	if rows == 0 || !readAt.After(now) || p.expectUntil.Sub(now) > quietFor/2 {
		return
	}
	if p.notified.Swap(false) || now.Before(p.expectUntil) {
		p.expectUntil = now.Add(quietFor + quietFor/3)
		if store.Mask(p.notifier.owned.Load()) == allRanges {
			p.cfg.Hints.Send(hint.Hint{Parts: polling})
		}
	}
}

// pollIdle polls a server with one query instead of three: for pending rows, for changes by operators
// and other relays, and for scheduled events. It returns false if the relay is not idle, or a row is
// pending. What pollIdle has found unchanged, the rest of the round does not ask for again.
func (r *runner) pollIdle(ctx context.Context, now time.Time) (nothingPending bool, err error) {
	s, f, cursor := r.scheduler, r.floor, r.pipelines[0].reader.cursor // the query covers all topics, so any cursor can time it
	// A short interval of the user must not turn polls into reads without the floor.
	ownPoll := f.seq > 0 && r.cfg.Poll > 0 && !now.Before(r.poller.at)
	switch {
	case !r.store.Shared(), r.pipelines.any((*pipeline).busy), r.pipelines.any((*pipeline).hasRows), now.Sub(r.leases.polledAt) < changesEvery && !ownPoll:
		return false, nil
	case s.polledAt.IsZero(), s.running, s.retry.attempts > 0: // the user may have no privileges on that table
		return false, nil
	}
	f.keep(ctx, now)
	if cursor.slowStart && (f.seq == 0 || f.behind) { // the query would pass many published rows
		f.current = false
		return false, nil
	}
	began := time.Now()
	g, err := r.store.Unpublished.Glance(ctx, f.seq)
	if err != nil {
		return false, err
	}
	took := time.Since(began)
	if f.seq > 0 && !f.holdsIn(g.Epoch) {
		return false, nil
	}
	slow := cursor.slow(took, 0)
	if f.seq == 0 {
		cursor.slowStart = slow
	}
	if slow || g.Pending { // other relays may publish many rows, which this one never reads
		f.current = false
	}
	r.pace.answered(took)
	if g.Changes == r.leases.changes {
		r.leases.polledAt = now
	}
	if g.Due.IsZero() || g.Due.After(now) && now.Before(s.sweepAt) {
		s.polledAt = now
		s.due = g.Due
	}
	return !g.Pending, nil
}
