package relay

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/crash"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/safetext/errtext"
	store "github.com/seambus/seambus/internal/store/outboxstore"
)

// Published rows are marked in groups, because a commit costs far more than one more row in it. The
// relay waits for markLinger, or until it has markLeast rows.
const (
	markLinger = 5 * time.Millisecond
	markLeast  = 500
)

// On a server, rows that come one by one share a mark too: the relay marks only every markEvery. No
// event waits for that. But each read passes the rows in flight, and after a crash they are sent
// again. So only a few small rows wait that long.
const (
	markEvery   = 50 * time.Millisecond
	fewUnmarked = 10
	smallRow    = 4 << 10 // bytes of payload
)

// outcomes contains the results that must still be written to the rows.
type outcomes struct {
	marks    []*item // published rows
	markAt   time.Time
	markedAt time.Time // when the latest mark began
	marking  bool      // a goroutine is marking rows that are no longer in marks
	markedDB dbRetry
	holds    []*item
	failures []failure
	failAt   time.Time // after an error, failures are not written before this time
	failedDB dbRetry
	acks     acks
	warned   time.Time // of an unavailable topic
}

// failure is an attempt that did not publish a row.
type failure struct {
	*item
	store.Failure
}

// acks collects the rows that every group has acknowledged, on a transport that is not durable. The
// transport may add rows at any time.
type acks struct {
	mu      sync.Mutex
	items   []*item
	arrived chan struct{}
}

func (a *acks) add(it *item) {
	a.mu.Lock()
	a.items = append(a.items, it)
	a.mu.Unlock()
	select {
	case a.arrived <- struct{}{}:
	default:
	}
}

func (a *acks) takeAll() []*item {
	a.mu.Lock()
	defer a.mu.Unlock()
	items := a.items
	a.items = nil
	return items
}

// mark queues a published row for the next group commit.
func (r *runner) mark(it *item, now time.Time) {
	o, at := &r.outcomes, now.Add(markLinger)
	mayWait := r.store.Shared() && len(r.inFlight) < min(fewUnmarked, r.cfg.InFlight/2) && !it.large
	if next := o.markedAt.Add(markEvery); mayWait && next.After(at) {
		at = next
	}
	if len(o.marks) == 0 || o.markedDB.attempts == 0 && at.Before(o.markAt) { // after an error, markAt ends the backoff
		o.markAt = at
	}
	o.marks = append(o.marks, it)
}

func (o *outcomes) unwritten() bool {
	return o.marking || len(o.marks)+len(o.failures)+len(o.holds) > 0
}

// dueAt returns when to write next, or zero if there is nothing to write.
func (o *outcomes) dueAt() (at time.Time) {
	if !o.marking && len(o.marks) > 0 {
		at = o.markAt
	}
	if len(o.failures) > 0 {
		at = earliest(at, o.failAt)
	}
	return at
}

// writeOutcomes writes the results to the database. Published rows are collected for a short time
// and marked in the background, unless all is true. Failed and held rows are written at once.
func (r *runner) writeOutcomes(ctx context.Context, now time.Time, all bool) error {
	if r.killed != nil {
		return r.killed
	}
	o := &r.outcomes
	if err := r.restartAfterFailover(ctx); err != nil {
		return err
	}
	for _, it := range o.acks.takeAll() {
		it.acked = true
		if it.sent {
			r.mark(it, now)
		}
	}
	atOnce := (all || len(o.marks) >= markLeast) && o.markedDB.attempts == 0 // after an error, wait until markAt
	if !o.marking && len(o.marks) > 0 && (atOnce || !now.Before(o.markAt)) {
		o.markedAt = now
		r.startMarking(ctx)
	}
	if len(o.failures) > 0 && (all || !now.Before(o.failAt)) {
		r.writeFailures(ctx, now)
	}
	for len(o.holds) > 0 {
		n := min(len(o.holds), r.writeBatch())
		some, rest := sameLease(o.holds[:n], func(it *item) fence { return it.lease })
		if err := r.store.Hold(ctx, some[0].lease.token, some[0].lease.from.Server(), seqsOf(some)); err != nil {
			return err
		}
		o.holds = append(rest, o.holds[n:]...)
		for _, it := range some {
			r.drop(it)
			r.blocked.written(it, cmp.Or(it.row.Available, now))
		}
		if !all { // the next round writes more, because thousands of rows at once may exceed the statement's time limit
			break
		}
	}
	return nil
}

// writeBatch returns the maximum number of rows that one statement marks or holds.
func (r *runner) writeBatch() int { return max(markLeast, r.cfg.Batch) }

// writeFailures writes the failed attempts. If the database refuses one row, the others are still
// written. The key of the refused row stays blocked, and the relay tries to write the row again
// later.
func (r *runner) writeFailures(ctx context.Context, now time.Time) {
	o := &r.outcomes
	var left []failure
	var failed error
	for len(o.failures) > 0 {
		some, rest := sameLease(o.failures, func(f failure) fence { return f.lease })
		o.failures = rest
		err := r.writeSome(ctx, some)
		if err != nil && len(some) > 1 && dialect.TroubleOf(err) == dialect.NoTrouble { // a single row may be the cause
			for _, f := range some {
				if one := r.writeSome(ctx, []failure{f}); one != nil {
					left, failed = append(left, f), one
				}
			}
		} else if err != nil {
			left, failed = append(left, some...), err
		}
	}
	o.failures = left
	if failed != nil {
		o.failAt = now.Add(o.failedDB.failed(failed))
		return
	}
	o.failedDB.succeeded()
}

// writeSome writes failures of rows with the same lease. The character set of the database or the
// connection may lack a character of an error text. Then writeSome writes the texts in ASCII.
func (r *runner) writeSome(ctx context.Context, some []failure) error {
	rows := make([]store.Failure, len(some))
	for i, f := range some {
		rows[i] = f.Failure
	}
	err := r.store.Fail(ctx, some[0].lease.token, some[0].lease.from.Server(), rows)
	if err != nil && dialect.TroubleOf(err) == dialect.NoTrouble {
		for i := range rows {
			rows[i].Text = errtext.ASCII(rows[i].Text)
		}
		err = r.store.Fail(ctx, some[0].lease.token, some[0].lease.from.Server(), rows)
	}
	if err != nil {
		return err
	}
	for _, f := range some {
		r.drop(f.item)
		r.blocked.written(f.item, f.Retry)
	}
	return nil
}

// startMarking marks one batch of the published rows in the background. It does not take all, so
// that rows leave memory batch by batch.
func (r *runner) startMarking(ctx context.Context) {
	o := &r.outcomes
	n := min(len(o.marks), r.writeBatch())
	some, rest := sameLease(o.marks[:n], func(it *item) fence { return it.lease })
	o.marks, o.marking = append(rest, o.marks[n:]...), true
	remove := r.retention() == 0
	r.inBackground(func() func() {
		n, err := r.store.Mark(ctx, some[0].lease.token, some[0].lease.from.Server(), seqsOf(some), remove)
		return func() { r.marked(ctx, some, n, err) }
	})
}

// marked drops rows that were marked. After an error it keeps them, and they are marked later,
// because published rows must not be sent again.
func (r *runner) marked(ctx context.Context, items []*item, n int64, err error) {
	o := &r.outcomes
	o.marking = false
	if err != nil {
		o.marks = append(items, o.marks...)
		o.markAt = time.Now().Add(o.markedDB.failed(err))
		r.suspectFailover(err)
		return
	}
	o.markedDB.succeeded()
	for _, it := range items {
		r.drop(it)
	}
	r.count.published.Add(n)
	r.sweeper.newRows = r.sweeper.newRows || n > 0
	if lost := int64(len(items)) - n; lost > 0 { // another relay has taken the lease, or the server is another one
		r.count.lost.Add(lost)
		r.lease.until = time.Time{}
		r.unread = true
		r.cursor.reset()
	}
	if err := crash.At(ctx, crash.Marked); err != nil {
		r.die(err)
	}
}

func seqsOf(items []*item) []int64 {
	seqs := make([]int64, len(items))
	for i, it := range items {
		seqs[i] = it.row.Seq
	}
	return seqs
}

// sameLease splits a list: some has the elements with the same lease as the first one, and rest has
// the others.
func sameLease[T any](all []T, lease func(T) fence) (some, rest []T) {
	for _, x := range all {
		if lease(x) == lease(all[0]) {
			some = append(some, x)
		} else {
			rest = append(rest, x)
		}
	}
	return some, rest
}
