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

// Published rows are marked in batches, because a commit costs far more than one more row in it. The
// relay waits for markLinger, or until it has markBatch rows.
const (
	markLinger = 5 * time.Millisecond
	markBatch  = 500
)

// On a database server, rows that arrive one at a time are batched too: the relay marks only every
// markEvery. This adds no latency, but each read scans the unmarked rows, and a crash redelivers them.
// So only a few small rows wait that long.
const (
	markEvery   = 50 * time.Millisecond
	fewUnmarked = 10
	smallRow    = 4 << 10 // bytes of payload
)

// marker writes the outcome of each row to the database, and then drops the row.
type marker struct {
	cfg   *Config
	store *store.Store
	tasks *tasks
	count *counters

	leases     *leases
	inFlight   *inFlight
	reader     *reader // reads the rows again whose mark was rejected
	sweeper    *sweeper
	retentions *retentions

	marks        []*item // published rows
	markAt       time.Time
	markedAt     time.Time // when the latest mark began
	marking      bool      // a goroutine is marking rows that are no longer in marks
	markRetry    dbRetry
	failures     []failure
	failAt       time.Time // after an error, failures are not written before this time
	failureRetry dbRetry
	acks         acks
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
func (m *marker) mark(it *item, now time.Time) {
	at := now.Add(markLinger)
	mayWait := m.store.Shared() && len(m.inFlight.rows) < min(fewUnmarked, m.cfg.InFlight/2) && !it.large
	if next := m.markedAt.Add(markEvery); mayWait && next.After(at) {
		at = next
	}
	if len(m.marks) == 0 || m.markRetry.attempts == 0 && at.Before(m.markAt) { // after an error, markAt ends the backoff
		m.markAt = at
	}
	m.marks = append(m.marks, it)
}

// fail queues an attempt that did not publish a row.
func (m *marker) fail(f failure) {
	m.failures = append(m.failures, f)
	m.inFlight.blocked.writing(f.item)
}

func (m *marker) unwritten() bool {
	return m.marking || len(m.marks)+len(m.failures)+len(m.inFlight.holds) > 0
}

// dueAt returns when to write next, or zero if there is nothing to write.
func (m *marker) dueAt() (at time.Time) {
	if !m.marking && len(m.marks) > 0 {
		at = m.markAt
	}
	if len(m.failures) > 0 {
		at = earliest(at, m.failAt)
	}
	return at
}

// write writes the results to the database. Published rows are collected for a short time
// and marked in the background, unless all is true. Failed and held rows are written at once.
func (m *marker) write(ctx context.Context, now time.Time, all bool) error {
	for _, it := range m.acks.takeAll() {
		it.acked = true
		if it.sent {
			m.mark(it, now)
		}
	}
	atOnce := (all || len(m.marks) >= markBatch) && m.markRetry.attempts == 0 // after an error, wait until markAt
	if !m.marking && len(m.marks) > 0 && (atOnce || !now.Before(m.markAt)) {
		m.markedAt = now
		m.startMarking(ctx)
	}
	if len(m.failures) > 0 && (all || !now.Before(m.failAt)) {
		m.writeFailures(ctx, now)
	}
	for len(m.inFlight.holds) > 0 {
		n := min(len(m.inFlight.holds), m.writeBatch())
		some, rest := sameLease(m.inFlight.holds[:n], func(it *item) fence { return it.lease })
		if err := m.store.Marks.Hold(ctx, some[0].lease.token, some[0].lease.from.Server(), seqsOf(some)); err != nil {
			return err
		}
		m.inFlight.holds = append(rest, m.inFlight.holds[n:]...)
		for _, it := range some {
			m.inFlight.drop(it)
			m.inFlight.blocked.written(it, cmp.Or(it.row.Available, now))
		}
		if !all { // the next round writes more, because thousands of rows at once may exceed the statement's time limit
			break
		}
	}
	return nil
}

// writeBatch returns the maximum number of rows that one statement marks or holds.
func (m *marker) writeBatch() int { return max(markBatch, m.cfg.Batch) }

// writeFailures writes the failed attempts. If the database rejects one row, the others are still
// written. The key of the rejected row stays blocked, and the relay tries to write the row again
// later.
func (m *marker) writeFailures(ctx context.Context, now time.Time) {
	var left []failure
	var failed error
	for len(m.failures) > 0 {
		some, rest := sameLease(m.failures, func(f failure) fence { return f.lease })
		m.failures = rest
		err := m.writeSome(ctx, some)
		if err != nil && len(some) > 1 && dialect.TroubleOf(err) == dialect.NoTrouble { // a single row may be the cause
			for _, f := range some {
				if one := m.writeSome(ctx, []failure{f}); one != nil {
					left, failed = append(left, f), one
				}
			}
		} else if err != nil {
			left, failed = append(left, some...), err
		}
	}
	m.failures = left
	if failed != nil {
		m.failAt = now.Add(m.failureRetry.failed(failed))
		return
	}
	m.failureRetry.succeeded()
}

// writeSome writes failures of rows with the same lease. The character set of the database or the
// connection may not support a character of an error text. Then writeSome writes the texts in ASCII.
func (m *marker) writeSome(ctx context.Context, some []failure) error {
	rows := make([]store.Failure, len(some))
	for i, f := range some {
		rows[i] = f.Failure
	}
	err := m.store.Marks.Fail(ctx, some[0].lease.token, some[0].lease.from.Server(), rows)
	if err != nil && dialect.TroubleOf(err) == dialect.NoTrouble {
		for i := range rows {
			rows[i].Text = errtext.ASCII(rows[i].Text)
		}
		err = m.store.Marks.Fail(ctx, some[0].lease.token, some[0].lease.from.Server(), rows)
	}
	if err != nil {
		return err
	}
	for _, f := range some {
		m.inFlight.drop(f.item)
		m.inFlight.blocked.written(f.item, f.Retry)
	}
	return nil
}

// startMarking marks one batch of the published rows in the background. It does not take all, so
// that rows leave memory batch by batch.
func (m *marker) startMarking(ctx context.Context) {
	n := min(len(m.marks), m.writeBatch())
	some, rest := sameLease(m.marks[:n], func(it *item) fence { return it.lease })
	m.marks, m.marking = append(rest, m.marks[n:]...), true
	remove := m.retentions.longest() == 0
	m.tasks.start(func() func() {
		n, err := m.store.Marks.Mark(ctx, some[0].lease.token, some[0].lease.from.Server(), seqsOf(some), remove)
		return func() { m.marked(ctx, some, n, err) }
	})
}

// marked drops rows that were marked. After an error it keeps them, and they are marked later,
// because published rows must not be sent again.
func (m *marker) marked(ctx context.Context, items []*item, n int64, err error) {
	m.marking = false
	if err != nil {
		m.marks = append(items, m.marks...)
		m.markAt = time.Now().Add(m.markRetry.failed(err))
		m.leases.suspectFailover(err)
		return
	}
	m.markRetry.succeeded()
	for _, it := range items {
		m.inFlight.drop(it)
	}
	m.count.published.Add(n)
	m.sweeper.newRows = m.sweeper.newRows || n > 0
	if lost := int64(len(items)) - n; lost > 0 { // another relay has taken the lease, or the database has failed over
		m.count.lost.Add(lost)
		m.leases.until = time.Time{}
		m.reader.rewind()
	}
	if err := crash.At(ctx, crash.Marked); err != nil {
		m.tasks.die(err)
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
