package inbox

import (
	"context"
	"database/sql"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/db/failover"
	"github.com/seambus/seambus/internal/recent"
	store "github.com/seambus/seambus/internal/store/inboxstore"
)

// Three kinds of failure are not the event's fault, and cost no attempt: an outage of the database,
// a conflict with another transaction, and a failover. Otherwise a long outage would turn healthy
// events into dead letters. This file decides only that. [dbpool.Probe] decides whether the database
// is away, and the bus lets its events wait for it.
//
// Once the handler has run, an error may quote any other system, or the event may cause it. So it is
// excused without a limit only if the database also fails the inbox's own work.

// classify decides whether err costs an attempt. An outage of the database does not, and is marked
// with [consume.Uncounted]; a failure that the event causes does. classify is called before the
// transaction is rolled back.
func (b *batch) classify(err error) error {
	if conflictIn(err) != nil {
		return err // retry decides
	}
	if b.called && !b.handled {
		return b.classifyHandlers(err, b.disconnected())
	}
	trouble := dialect.TroubleOf(err)
	divisible := trouble == dialect.Locked || trouble == dialect.Unanswered
	switch {
	case b.called && b.ctx.Err() != nil: // for example, the handler has ignored its timeout
		return err
	case trouble == dialect.NoTrouble && !b.called && dialect.NotStatementsFault(err): // only the inbox's own statements have run
		return consume.Uncounted(err)
	case trouble == dialect.NoTrouble && !b.disconnected() && !b.databaseFails(err): // the database works, but refuses this event
		return err
	case divisible && (!b.handled || len(b.events) > 1): // a part of the batch may succeed, and is tried at once
		return consume.Uncounted(err)
	case b.handled && trouble == dialect.DiskFull && b.excusesFullDisk(err, b.events):
		return b.all(consume.Uncounted(err))
	case b.handled && !b.in.excuse(b.events, maxExcused): // the handler may take longer than the connection lives
		return err
	default:
		return b.all(consume.Uncounted(err))
	}
}

// disconnected rolls the transaction back, and reports whether this failed because the connection was
// lost. The server then rolls the transaction back itself.
func (b *batch) disconnected() bool {
	err := b.open.Rollback()
	return b.in.store.Shared() && err != nil && !errors.Is(err, sql.ErrTxDone)
}

// databaseFails ends the transaction, and reports whether the database also fails the probe's work.
func (b *batch) databaseFails(err error) bool {
	b.open.End(nil) // the probe may need the connection
	// A plain router does not wait for the end of an outage, so Poll looks for it.
	return b.in.probe.Explains(b.ctx, err) && b.in.probe.Poll(b.ctx) != nil
}

// readOnlyIn returns the error of an event that has found the database read-only, and otherwise err.
func readOnlyIn(err error) error {
	named, _ := errors.AsType[event.BatchError](err)
	for _, cause := range named {
		if dialect.TroubleOf(cause) == dialect.ReadOnly {
			return cause
		}
	}
	return err
}

// classifyHandlers is classify for the error of a handler. If the error names events, it decides
// for each of them.
func (b *batch) classifyHandlers(err error, disconnected bool) error {
	named, ok := err.(event.BatchError) //nolint:errorlint // call does not wrap it
	if !ok {
		return b.classifyHandler(err, disconnected, b.events...)
	}
	for i, cause := range named {
		named[i] = b.classifyHandler(cause, disconnected, b.events[i])
	}
	return named
}

func (b *batch) classifyHandler(err error, disconnected bool, events ...*handling) error {
	if s := consume.From(events[0].ctx); disconnected && s != nil && s.Called != nil {
		s.Called.Refused = false
	}
	trouble := dialect.TroubleOf(err)
	switch {
	case errors.Is(err, event.ErrPermanent):
		return err
	case trouble == dialect.DiskFull && b.excusesFullDisk(err, events):
		return consume.Uncounted(err)
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled): // drivers then close the connection
		return err
	case (disconnected || trouble == dialect.ReadOnly) && b.in.excuse(events, maxExcused):
		return consume.Uncounted(err)
	default:
		return err
	}
}

const (
	// maxExcused is how often an event may lose its connection in the handler or the commit before this
	// uses up attempts. An outage costs a handler one connection, because afterwards no transaction
	// begins. But an event may cause the loss itself, for example by a statement that is too large for
	// the server, or because its handler works for longer than the server keeps an idle connection.
	maxExcused = 5
	// maxFullDisks is that limit for a driver that reports a full disk while the inbox can still write. Only
	// the handler's table may be full, or its second database. The delays add up to more than an hour.
	maxFullDisks = 300
	maxLosses    = 10_000    // maximum number of events in losses
	keepLosses   = time.Hour // after the latest loss of an event
)

func newLosses() *recent.Counter[store.Event] {
	return recent.NewCounter[store.Event](keepLosses, maxLosses)
}

// excuse counts a failure for each event, and reports whether no event has more than limit.
func (in *Inbox) excuse(events []*handling, limit int) bool {
	ok := true
	for _, h := range events {
		ok = in.losses.Add(h.event) <= limit && ok
	}
	return ok
}

// excusesFullDisk reports whether err, which speaks of a full disk, costs no attempt. It ends the transaction.
func (b *batch) excusesFullDisk(err error, events []*handling) bool {
	b.open.End(nil) // the trial may need the connection
	return b.in.disk.isFull(b.ctx, b.in.store) || dialect.FromDriver(err) && b.in.excuse(events, maxFullDisks)
}

// diskTrial finds out whether the database's disk is full. Its result is valid for trialEvery, so a
// handler that keeps failing causes few writes.
type diskTrial struct {
	mu   sync.Mutex
	at   time.Time
	full bool
}

const trialEvery = 10 * time.Second

func (d *diskTrial) isFull(ctx context.Context, s *store.Store) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if time.Since(d.at) >= trialEvery {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), dbpool.Patience) // other events share the result
		defer cancel()
		d.full = dialect.TroubleOf(s.TryWrite(ctx)) == dialect.DiskFull
		d.at = time.Now()
	}
	return d.full
}

// A conflict is a deadlock or a serialization failure: the database ends one transaction so that
// another one can continue. This is not the event's fault, so it costs no attempt.
const (
	// conflictRuns is how often one delivery runs its transaction. The pauses between the runs are
	// random, and take half a second together on average.
	conflictRuns = 10
	// maxConflicts is how many deliveries of an event may end in a conflict before they count as
	// attempts. Without a limit, an event that always has a conflict would never end.
	maxConflicts = 10
)

// retry calls run, and calls it again after a conflict. It does not call the handler of several
// events again: the caller can form smaller batches, which have fewer conflicts.
func (b *batch) retry(claim func() error) error {
	for runs := 1; ; runs++ {
		b.called, b.handled = false, false
		err := b.run(claim)
		conflict := conflictIn(err)
		switch {
		case conflict == nil || b.committed:
			return err
		case b.called && len(b.events) > 1:
			return consume.Uncounted(conflict)
		}
		again := runs < conflictRuns && (!b.called || !dialect.SlowDeadlock(conflict))
		if again && pause(b.ctx, rand.N(time.Millisecond<<runs)) == nil {
			continue
		}
		if b.called && b.in.conflicts.Add(b.events[0].event) > maxConflicts {
			return err
		}
		return consume.Uncounted(conflict)
	}
}

// conflictIn returns the conflict that has ended a transaction, or nil. A batch handler may have
// reported it as the error of one event.
func conflictIn(err error) error {
	if named, ok := err.(event.BatchError); ok { //nolint:errorlint // run does not wrap it
		for _, cause := range named {
			if conflictIn(cause) != nil {
				return cause
			}
		}
		return nil
	}
	if errors.Is(err, store.ErrParked) || dialect.TroubleOf(err) == dialect.Deadlock && !errors.Is(err, event.ErrPermanent) {
		return err
	}
	return nil
}

// A delivery may have a [failover.Fence]. Its fencing token is the id of the database server from
// which the event was read. The inbox neither handles nor parks the event on another server, which
// may lack earlier events of the key.

// findServer sets the server on which the event may be claimed.
func (h *handling) findServer() (err error) {
	if h.event.Server, err = failover.Delivered.From(h.ctx).ServerFor(h.ctx, h.in.db); err != nil {
		return consume.Uncounted(h.wrap("begin", err))
	}
	return nil
}

// breakFences calls breakFence for each event that err names. It runs after the rollback, because a
// broken fence cancels the context of the transaction.
func (b *batch) breakFences(err error) {
	named, _ := err.(event.BatchError) //nolint:errorlint // run does not wrap it
	for i, cause := range named {
		named[i] = breakFence(b.events[i].ctx, cause)
	}
}

// transactFenced is transact for storing p, the event that ctx delivers.
func (in *Inbox) transactFenced(ctx context.Context, p *store.Parked, fn func(tx *sql.Tx) error) error {
	server, err := failover.Delivered.From(ctx).ServerFor(ctx, in.db)
	if err != nil {
		return err
	}
	return breakFence(ctx, in.transactWithin(ctx, in.idleLimit(p), func(tx *sql.Tx) error {
		if err := in.store.CheckServer(ctx, tx, server); err != nil {
			return err
		}
		return fn(tx)
	}))
}

// breakFence returns err. If another server has answered, it makes the subscription read the event
// of ctx again, and the error costs no attempt.
func breakFence(ctx context.Context, err error) error {
	if !errors.Is(err, failover.ErrOtherServer) {
		return err
	}
	failover.Delivered.From(ctx).Break()
	return consume.Uncounted(err)
}
