package simulation

import (
	"context"
	"database/sql"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/pgxbus"
	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/outbox/pgxoutbox"
)

// With the feature pgxbus, producers record with pgxoutbox.Send where they can, and some handlers are those of
// pgxbus.Writes. Such a handler is the first step of calls.go, and the callback of a statement is the second.
// An event fails in its call, in a statement, or in the callback. The feature needs calls and pgxpool, and
// changes nothing on other databases than PostgreSQL.

const queuing style = "Writes"

// drawPgxbus draws after the other features, so that it does not change what they draw.
func drawPgxbus(d dice, offer func(name string, percent int)) {
	p := d.plan
	if !p.HasAll("calls", "pgxpool") {
		return
	}
	if offer("pgxbus", 75); !p.has("pgxbus") {
		return
	}
	for i := range p.services {
		p.services[i].Queues = [2]bool{true, d.chance(70)}
	}
	p.newcomer.Queues = [2]bool{d.chance(70), true}
}

// styleOf returns the style of the handler for one of the two event types.
func (p *process) styleOf(kind int) style {
	if p.world.pool != nil && p.service.Queues[kind] {
		return queuing
	}
	return p.service.Handlers[kind]
}

// inTxOf runs the transaction of x. If that is a batch, it sets end after the last statement.
func (w *world) inTxOf(x write, box *outbox.Outbox, end *model.Time, fn func(tx outbox.Execer) error) error {
	needsAnswers := x.cancelID || x.cancelKey || x.delay != 0 || x.beforeCommit != nil || x.locks != locksNothing
	switch batch := w.pool != nil && w.plan.has("pgxbus") && !needsAnswers; {
	case batch:
	case x.generatedID:
		return box.InTx(w.ctx, func(tx *sql.Tx) error { return fn(tx) })
	default:
		return w.inTx(box, fn)
	}
	q := new(pgx.Batch)
	err := fn(pgxoutbox.Batch(q))
	q.Queue(`SELECT 1`).QueryRow(func(row pgx.Row) error {
		*end = w.now()
		return errors.Join(row.Scan(new(int)), err) // so a rollback comes after the event's row
	})
	if x.generatedID && err == nil { // only a batch's last statement is sent with COMMIT
		slices.Reverse(q.QueuedQueries)
	}
	return pgxoutbox.Send(w.ctx, box, w.pool, q)
}

// queueKey is the key of the batch in which a handler queues its statements.
type queueKey struct{}

// whenSent is an argument that gets its value each time the bus sends the statement.
type whenSent func() int64

func (f whenSent) Int64Value() (pgtype.Int8, error) { return pgtype.Int8{Int64: f(), Valid: true}, nil }

// ifSent is 1 if the condition holds when the statement is sent, and otherwise 0.
func ifSent(condition func() bool) whenSent {
	return func() int64 {
		if condition() {
			return 1
		}
		return 0
	}
}

func writesHandler[E scripted](p *process) bus.SubscribeOption {
	return pgxbus.Writes(func(ctx context.Context, e E, q *pgx.Batch) error {
		w, b, a := p.world, e.content(), attemptIn(ctx)
		q.Queue(insertEffect, whenSent(func() int64 { return int64(w.now()) }), p.service.Name, b.ID)
		if w.serializable {
			q.Queue(`INSERT INTO counters SELECT $1, coalesce(max(n), 0) + 1 FROM counters WHERE grp = $1`, p.service.Name)
		}
		if err := p.recordFollowUps(context.WithValue(ctx, queueKey{}, q), b, queuing); err != nil {
			if !errors.Is(err, errDead) { // a process can crash in Record
				w.ok("Record in a batch", err)
			}
			return err
		}
		r, err := p.firstStep(ctx, b, queuing)
		q.Queue(`SELECT pg_sleep(CAST($1 AS bigint) / 1e9)`, whenSent(func() int64 { return int64(p.statementTime(b)) }))
		q.Queue(`SELECT CASE WHEN CAST($1 AS bigint) = 1 THEN pg_terminate_backend(pg_backend_pid()) END`,
			ifSent(func() bool { return a.breaks.Swap(false) }))
		p.queueSecondStep(ctx, b, r, q)
		return err
	})
}

// statementTime returns how long the statements of b work. Some events lose their lease meanwhile, once.
func (p *process) statementTime(b body) time.Duration {
	w, group := p.world, p.service.Name
	if !w.plan.has("cancelled-statements") || w.calm.Load() || p.choose(b, 6) != 0 {
		return b.Script.Work
	}
	if _, again := w.cancelled.LoadOrStore([2]string{group, b.ID}, nil); again {
		return b.Script.Work
	}
	w.running.Go(func() {
		if await.Work(5 * time.Millisecond); w.broker.queues.of(group).ExpireLease(b.Topic, group, b.ID) {
			w.disturbf("%s loses the lease of %s in a statement", group, b.ID)
		}
	})
	return 30 * time.Millisecond
}

// queueSecondStep queues the statement that fails for the script "error". Its callback has the other failures.
func (p *process) queueSecondStep(ctx context.Context, b body, r receipt, q *pgx.Batch) {
	w, caller, key := p.world, attemptIn(ctx), bus.IdempotencyKey(ctx)
	fails := false
	divisor := ifSent(func() bool {
		fails = b.Script.Failure == "error" && w.failed(p.service.Name, b.ID) < b.Script.Times
		return !fails
	})
	q.Queue(`SELECT 1 / CAST($1 AS bigint)`, divisor).Fn = func(results pgx.BatchResults) (err error) {
		a := p.attempts.sender(caller)
		call := p.beginCall(a.ctx, b, whole) // it takes no place of the concurrency
		defer func() {
			a.add(model.Step{
				Begin: call.Begin, End: w.now(), Input: r.Of, IdempotencyKey: key, Result: call.Result,
				TimedOut: errors.Is(err, context.DeadlineExceeded),
			})
			p.endCall(a.ctx, &call, err)
		}()
		if _, err = results.Exec(); err == nil {
			return p.fail(a.ctx, b, &call)
		}
		if call.Result = model.Interrupted; fails && isDivisionByZero(err) {
			call.Result = model.Failed
		}
		return err
	}
}

func isDivisionByZero(err error) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	return ok && e.Code == "22012"
}

// attempts has the running attempts of a process, in the order of their beginnings.
type attempts struct {
	mu      sync.Mutex
	running []*attempt
}

func (l *attempts) begin(a *attempt) (end func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.running = append(l.running, a)
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.running = slices.DeleteFunc(l.running, func(o *attempt) bool { return o == a })
	}
}

// has reports whether an attempt of the event is running.
func (l *attempts) has(id string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(l.running, func(a *attempt) bool { return a.of[1] == id })
}

// sender returns the attempt that sends the statements which were queued in caller. A callback has no context
// that could tell. If caller has ended, the sender is the next attempt of its event.
func (l *attempts) sender(caller *attempt) *attempt {
	l.mu.Lock()
	defer l.mu.Unlock()
	if i := slices.IndexFunc(l.running, func(o *attempt) bool { return o.of == caller.of }); i >= 0 && !slices.Contains(l.running, caller) {
		return l.running[i]
	}
	return caller
}
