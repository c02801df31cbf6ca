package dbpool

import (
	"context"
	"database/sql"
	"fmt"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/internal/observe/stall"
	"github.com/seambus/seambus/internal/safetext/errtext"
)

// The judge's first question is whether Seambus's own work succeeds. A ping alone does not show it: a
// server answers pings while it is read-only, and in the open sessions of a user who has lost all rights.

// Work has the smallest statements of an outbox or inbox. They change no row. With the zero value, a probe
// only notices a server that gives no connection.
type Work struct{ write, read string }

// test is a statement, and the errors with which it proves an outage.
type test struct {
	text   string
	proves func(dialect.Trouble) bool
}

// Work returns the work on the tables of r. A read-only server must refuse write. The user may lack the
// right to it, because servers check that later.
func (r *Runner) Work(write string) Work {
	// Each start needs the right to read. Another missing right or table does not stop all work.
	return Work{write: r.Once(write).Text, read: r.Once(`SELECT 1 FROM seambus_migrations WHERE 1 = 0`).Text}
}

// testFor returns the test that follows the ping after an error with this trouble. A proxy may answer
// pings without a server behind it, so even an unknown error of the read proves an outage.
func (w Work) testFor(suspected dialect.Trouble) test {
	if suspected == dialect.ReadOnly {
		return test{w.write, func(t dialect.Trouble) bool { return t == dialect.ReadOnly }}
	}
	return test{w.read, func(t dialect.Trouble) bool {
		locked := t == dialect.Unanswered || t == dialect.Locked // for example, by a migration
		return !locked && (suspected.HidesTable() || !t.HidesTable())
	}}
}

// request returns an error only if the process cannot work. begins is true if no outage is known.
func (p *Probe) request(ctx context.Context, t test, begins bool) error {
	switch err := p.ping(ctx); {
	case begins && p.worksWithoutLogins(ctx, err):
		return nil
	case dialect.TroubleOf(err) == dialect.Unanswered && p.pool.conns.Full(): // the request has waited for the pool
		return nil
	case err != nil:
		return err
	}
	if t.text != "" {
		connected, err := p.run(ctx, t.text)
		if connected && err != nil && t.proves(dialect.TroubleOf(err)) { // the callers report other errors themselves
			return err
		}
	}
	p.lookAtServer(ctx)
	return nil
}

func (p *Probe) ping(ctx context.Context) error { return p.pool.Do(ctx, p.pool.db.PingContext) }

// run runs a statement. connected is false if err is that of getting a connection.
func (p *Probe) run(ctx context.Context, text string) (connected bool, err error) {
	err = p.pool.Conn(ctx, func(ctx context.Context, c *sql.Conn) error {
		connected = true
		_, err := c.ExecContext(ctx, text)
		return err
	})
	return connected, err
}

// worksWithoutLogins reports whether err may be a refused login, and work goes on over the open connections:
// Seambus has a transaction open, or a ping soon gets a connection that the program has given back. The
// pool's statistics cannot show this, because they count each login that is under way as a connection.
func (p *Probe) worksWithoutLogins(ctx context.Context, err error) bool {
	conns := p.pool.conns
	for wait := probePauseFirst; err != nil && !isDown(err) && ctx.Err() == nil; wait *= 2 {
		if conns.shared.transactions.Load() > 0 {
			return true
		}
		if wait > probePauseMost || conns.open() <= conns.Kept() {
			return false
		}
		clock.Sleep(ctx, wait)
		if err = p.ping(ctx); err == nil {
			return true
		}
	}
	return false
}

// isDown reports whether err shows that open connections fail too.
func isDown(err error) bool {
	trouble := dialect.TroubleOf(err)
	return trouble == dialect.Unreachable || trouble == dialect.NotYet || trouble == dialect.Unanswered
}

func refusesLogin(err error) bool {
	trouble := dialect.TroubleOf(err)
	return trouble == dialect.Crowded || trouble.RefusesLogin()
}

// Check is the health check of an outbox or inbox whose database has just answered a ping. It returns an
// error while the user has lost its rights, and one that wraps [stall.ErrStalled] when the server has been
// read-only for some time.
func (p *Probe) Check(ctx context.Context) error {
	if p == nil {
		return nil
	}
	err, o := p.Poll(ctx), p.shared.outage.Load()
	switch trouble := dialect.TroubleOf(err); {
	case trouble.HidesTable():
		return dialect.Explain(err)
	case trouble == dialect.ReadOnly && o != nil && time.Since(o.since) >= stall.After:
		return fmt.Errorf("%w for %v: %w", stall.ErrStalled, time.Since(o.since).Round(time.Second), dialect.Explain(err))
	}
	return nil
}

// CheckWithoutWork is the health check of an outbox without a relay. lost is true only by the judge's verdict:
// a ping also fails on a server that is slow or takes no more logins, while the program's transactions go on.
func (p *Probe) CheckWithoutWork(ctx context.Context) (lost bool, err error) {
	if p == nil {
		return false, nil
	}
	if !p.shared.hasRoles() {
		p.Used()
	}
	if err = p.ping(ctx); err == nil {
		err = p.Check(ctx)
		return err != nil, err
	}
	p.Used()
	return p.Explains(ctx, err) || p.shared.unanswered.Load(), err
}

// watchEvery is how often [Probe.Watch] tries the work.
const watchEvery = 5 * time.Second

// Watch is for an outbox without a relay. Its statements run in the program's transactions, so Seambus does
// not see them fail. Watch tries the work itself, but only while the program uses the pool. It returns when
// ctx ends, or at once if p is nil.
func (p *Probe) Watch(ctx context.Context) {
	if p == nil {
		return
	}
	s := p.shared
	select {
	case s.watching <- struct{}{}: // a second watch would take the statements of this one for use
		defer func() { <-s.watching }()
	case <-ctx.Done():
	}
	for usedSince, failing := p.pool.conns.watchUse(), false; ctx.Err() == nil; {
		clock.Sleep(ctx, watchEvery)
		if used := s.used.Swap(false) || !s.hasRoles() && usedSince(); !used || ctx.Err() != nil {
			continue
		}
		_, err := p.run(ctx, p.work.write) // it closes connections that are silent or read-only
		// The statement may have got a new connection. There it can fail harmlessly, as it does on MariaDB.
		if refusal := s.refusal.Swap(nil); refusal != nil && dialect.TroubleOf(err) != dialect.Unanswered {
			err = *refusal
			p.pool.clean(ctx, err)
		}
		s.unanswered.Store(dialect.TroubleOf(err) == dialect.Unanswered && p.Silent(ctx))
		bad := !p.WaitOut(ctx, err, nil) && (dialect.TroubleOf(err) == dialect.ReadOnly || s.unanswered.Load())
		if bad && !failing && ctx.Err() == nil {
			p.log().WarnContext(ctx, "database refuses the outbox, bad connections closed", "why", string(dialect.TroubleOf(err)), "error", errtext.Clean(err))
		}
		usedSince, failing = p.pool.conns.watchUse(), bad
	}
}

// Used tells [Probe.Watch] that the program has used the database.
func (p *Probe) Used() {
	if p != nil && !p.shared.used.Load() { // the usual case writes no shared memory
		p.shared.used.Store(true)
	}
}

// Failed gives [Probe.Watch] the error of a statement in the program's transaction. That connection is busy
// when the idle ones are closed, so it may be the only one left on a former primary.
func (p *Probe) Failed(err error) {
	if p != nil && dialect.TroubleOf(err) == dialect.ReadOnly {
		p.shared.refusal.Store(&err)
		p.Used()
	}
}
