package dbpool

import (
	"context"
	"database/sql"
	"log/slog"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
	"weak"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/safetext/errtext"
)

// The pause between two probes doubles from probePauseFirst to probePauseMost. The pause between two
// reminders in the log doubles in the same way.
const (
	probePauseFirst = 100 * time.Millisecond
	probePauseMost  = time.Second
	remindFirst     = time.Minute
	remindMost      = 15 * time.Minute
)

// Probe decides whether a database server is away, and logs it. All probes of one pool share their
// state, so a process sends one request at a time, however many events and loops wait.
//
// An error alone begins no outage, because an event may end its own connection. The probe's request
// must fail too. A Probe has no goroutine: one of the callers that wait sends the request.
//
// A nil Probe knows no outage. Probe is safe for concurrent use.
type Probe struct {
	pool   *Pool
	log    func() *slog.Logger
	write  string
	shared *probeState
}

// probeState belongs to a pool.
type probeState struct {
	asking chan struct{}          // has an element while a caller sends a request, or waits to send it
	outage atomic.Pointer[outage] // nil while the server works
	coming atomic.Pointer[answer] // of the next request

	// See lost.go.
	alarm     atomic.Pointer[alarm]
	recovered atomic.Pointer[time.Time]
}

// answer is the result of one request.
type answer struct {
	came chan struct{} // closed when err is set
	err  error
}

// outage lasts from a failed request to the next successful one.
type outage struct {
	since time.Time
	write string // not empty if the server was read-only

	mu       sync.Mutex
	err      error
	pause    time.Duration
	due      time.Time
	log      *slog.Logger // of the first part that has one
	remindAt time.Time
}

// probeStates has the state of each pool. An entry is deleted when its probes are garbage collected.
var (
	probeStatesMu sync.Mutex
	probeStates   = make(map[any]weak.Pointer[probeState]) // by Connections.ID
)

// NewProbe returns a probe for db, or nil on SQLite. write is a statement that changes no row, and
// that a read-only server refuses. If it is empty, this probe does not notice such a server.
func NewProbe(db *sql.DB, d dialect.Dialect, log func() *slog.Logger, write string) *Probe {
	if !d.Shared() {
		return nil
	}
	p := &Probe{pool: NewPool(db, d, Patience), log: log, write: write}
	id := p.pool.conns.ID()
	probeStatesMu.Lock()
	defer probeStatesMu.Unlock()
	if p.shared = probeStates[id].Value(); p.shared == nil {
		p.shared = &probeState{asking: make(chan struct{}, 1)}
		p.shared.coming.Store(&answer{came: make(chan struct{})})
		p.shared.alarm.Store(&alarm{raised: make(chan struct{})})
		probeStates[id] = weak.Make(p.shared)
		runtime.AddCleanup(p.shared, forgetProbeState, id)
	}
	return p
}

func forgetProbeState(id any) {
	probeStatesMu.Lock()
	defer probeStatesMu.Unlock()
	if probeStates[id].Value() == nil { // otherwise a new probe has replaced the entry
		delete(probeStates, id)
	}
}

// Explains reports whether an outage explains err, the error of a call to the database. The caller
// then does not log err. If no outage is known and err may come from one, Explains asks the server.
// The caller must not have a connection of the pool.
func (p *Probe) Explains(ctx context.Context, err error) bool {
	if p == nil || err == nil {
		return false
	}
	if !p.Away() && p.suspects(err) {
		_ = p.next(ctx, err) // it sets the outage
	}
	o := p.shared.outage.Load()
	if o != nil {
		o.announce(ctx, p.log())
	} else if dialect.TroubleOf(err) == dialect.Unanswered {
		p.shared.raise(Began(err))
	}
	return o != nil
}

// suspects reports whether err may come from an outage. A timeout is left out, because a full pool or
// a lock explains most of them, and calls that wait for a timeout cannot flood the server.
func (p *Probe) suspects(err error) bool {
	trouble := dialect.TroubleOf(err)
	if trouble == dialect.ReadOnly {
		return p.write != ""
	}
	return trouble == dialect.Unreachable || trouble == dialect.NotYet || trouble.RefusesLogin() || trouble == dialect.Crowded
}

// Away reports whether an outage is known. It sends no request.
func (p *Probe) Away() bool { return p != nil && p.shared.outage.Load() != nil }

// Await returns when no outage is known, or when ctx ends. It calls failed, unless that is nil, with
// the error of each request.
func (p *Probe) Await(ctx context.Context, failed func(error)) {
	for p.Away() && ctx.Err() == nil {
		if o := p.shared.outage.Load(); o != nil {
			o.announce(ctx, p.log())
		}
		if err := p.next(ctx, nil); err != nil && failed != nil {
			failed(err)
		}
	}
}

// WaitOut is [Probe.Explains] and then [Probe.Await], for a loop that has nothing else to do.
func (p *Probe) WaitOut(ctx context.Context, err error, failed func(error)) bool {
	if !p.Explains(ctx, err) {
		return false
	}
	p.Await(ctx, failed)
	return true
}

// Poll is for a caller that cannot wait. It returns the latest error of the outage, or nil if none is
// known. Before that it sends the request, if one is due and no other caller sends it.
func (p *Probe) Poll(ctx context.Context) error {
	if !p.Away() {
		return nil
	}
	select {
	case p.shared.asking <- struct{}{}:
		if o := p.shared.outage.Load(); o != nil && o.untilDue() <= 0 {
			p.ask(ctx, nil)
		}
		<-p.shared.asking
	default:
	}
	o := p.shared.outage.Load()
	if o == nil {
		return nil
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.err
}

// next returns the result of the next request, or nil if ctx ends first. suspicion is the error that
// may begin an outage. It is nil if the caller waits for the end of one.
func (p *Probe) next(ctx context.Context, suspicion error) error {
	s := p.shared
	awaited := s.coming.Load()
	if p.Away() == (suspicion != nil) { // an answer has just come
		return nil
	}
	select {
	case <-awaited.came:
		return awaited.err
	case <-ctx.Done():
		return nil
	case s.asking <- struct{}{}:
		defer func() { <-s.asking }()
	}
	if s.coming.Load() == awaited {
		if o := s.outage.Load(); o != nil {
			select {
			case <-time.After(o.untilDue()):
			case <-ctx.Done():
				return nil
			}
		}
		p.ask(ctx, suspicion)
	}
	return awaited.err
}

// ask sends one request, and begins, continues or ends the outage. The caller has filled asking.
func (p *Probe) ask(ctx context.Context, suspicion error) {
	s := p.shared
	o := s.outage.Load()
	begins := o == nil
	if begins {
		o = &outage{since: time.Now()}
		if dialect.TroubleOf(suspicion) == dialect.ReadOnly {
			o.write = p.write
		}
	}
	err := p.request(ctx, o.write)
	s.recoverIn(shortRecovery)
	switch {
	case ctx.Err() != nil: // another caller asks again
		return
	case err != nil:
		o.failed(ctx, err)
		s.outage.Store(o)
		s.raise(o.since)
	case !begins:
		o.end(ctx)
		s.outage.Store(nil)
	}
	done := s.coming.Swap(&answer{came: make(chan struct{})})
	done.err = err
	close(done.came)
}

// request returns an error only if the server is away.
func (p *Probe) request(ctx context.Context, write string) error {
	err := p.pool.Do(ctx, p.pool.db.PingContext)
	trouble := dialect.TroubleOf(err)
	refusesLogin := trouble == dialect.Crowded || trouble.RefusesLogin()
	switch {
	case trouble == dialect.Unanswered && p.pool.conns.Full(): // the request has waited for the pool
		return nil
	case refusesLogin && p.pool.db.Stats().InUse > p.pool.conns.Kept(): // work continues on the open connections
		return nil
	case trouble != dialect.NoTrouble:
		return err
	case write == "":
		return nil
	}
	err = p.pool.Conn(ctx, func(ctx context.Context, c *sql.Conn) error {
		_, err := c.ExecContext(ctx, write)
		return err
	})
	if dialect.TroubleOf(err) != dialect.ReadOnly { // the callers report other errors themselves
		return nil
	}
	return err
}

func (o *outage) untilDue() time.Duration {
	o.mu.Lock()
	defer o.mu.Unlock()
	return time.Until(o.due)
}

// announce logs the beginning once. The part that has noticed the outage may have no logger.
func (o *outage) announce(ctx context.Context, log *slog.Logger) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.log == nil && log.Enabled(ctx, slog.LevelWarn) {
		o.log = log
		o.warn(ctx, "database unavailable, work waits")
	}
}

func (o *outage) failed(ctx context.Context, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.err = err
	o.pause = min(max(2*o.pause, probePauseFirst), probePauseMost)
	o.due = time.Now().Add(o.pause)
	if o.log != nil && !time.Now().Before(o.remindAt) {
		o.warn(ctx, "database still unavailable")
	}
}

func (o *outage) warn(ctx context.Context, message string) {
	o.remindAt = time.Now().Add(min(max(time.Since(o.since), remindFirst), remindMost))
	o.log.WarnContext(ctx, message, "since", o.since, "why", string(dialect.TroubleOf(o.err)), "error", errtext.Clean(o.err))
}

func (o *outage) end(ctx context.Context) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.log != nil {
		o.log.InfoContext(ctx, "database available again", "after", time.Since(o.since).Round(time.Millisecond))
	}
}
