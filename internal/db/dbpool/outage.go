package dbpool

import (
	"context"
	"database/sql"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/clock"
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

// Probe is how one part of a process asks the judge of its pool whether the database is away. The judge
// logs an outage, and sends one request at a time, however many events and loops wait.
//
// An error alone begins no outage, because an event may end its own connection. The judge's request
// must fail too. A judge has no goroutine: one of the callers that wait sends the request.
//
// A nil Probe knows no outage. Probe is safe for concurrent use.
type Probe struct {
	pool   *Pool
	log    func() *slog.Logger
	work   Work
	shared *judge
}

// judge is the opinion of a process about one pool. It lives as long as one of its probes.
type judge struct {
	servers // see server.go

	asking chan struct{}             // has an element while a caller sends a request, or waits to send it
	outage atomic.Pointer[outage]    // nil while the server works
	coming atomic.Pointer[answer]    // of the next request
	worked atomic.Pointer[time.Time] // when the latest request succeeded

	// See [Probe.Watch].
	watching         chan struct{} // has an element while it runs
	used, unanswered atomic.Bool
	refusal          atomic.Pointer[error] // see [Probe.Failed]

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
	test  test // that each request runs

	mu       sync.Mutex
	err      error
	pause    time.Duration
	due      time.Time
	log      *slog.Logger // of the first part that has one
	remindAt time.Time
}

// NewProbe returns a probe for db, or nil on SQLite.
func NewProbe(db *sql.DB, d dialect.Dialect, log func() *slog.Logger, work Work) *Probe {
	if !d.Shared() {
		return nil
	}
	pool := NewPool(db, d, Patience)
	return &Probe{pool: pool, log: log, work: work, shared: SharedWhileUsed(pool.conns, newJudge)}
}

func newJudge() *judge {
	s := &judge{asking: make(chan struct{}, 1), watching: make(chan struct{}, 1), servers: servers{turn: make(chan struct{}, 1)}}
	s.coming.Store(&answer{came: make(chan struct{})})
	s.alarm.Store(&alarm{raised: make(chan struct{})})
	return s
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

// suspects reports whether err is worth a request. Any error may come from an outage, so its kind only
// decides how soon: an error that does not look like one causes at most one request a second.
//
// A timeout is left out, because a full pool or a lock explains most of them. See lost.go.
func (p *Probe) suspects(err error) bool {
	if dialect.TroubleOf(err) == dialect.Unanswered || errors.Is(err, context.Canceled) {
		return false
	}
	worked := p.shared.worked.Load()
	return looksLikeOutage(err) || worked == nil || time.Since(*worked) >= probePauseMost
}

func looksLikeOutage(err error) bool {
	trouble := dialect.TroubleOf(err)
	return isDown(err) || refusesLogin(err) || trouble == dialect.ReadOnly || trouble.HidesTable()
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
			if !clock.Sleep(ctx, o.untilDue()) {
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
		o = &outage{since: time.Now(), test: p.work.testFor(dialect.TroubleOf(suspicion))}
	}
	err := p.request(ctx, o.test, begins)
	if err != nil || !begins || looksLikeOutage(suspicion) {
		s.recoverIn(shortRecovery)
	}
	if err == nil {
		s.worked.Store(new(time.Now()))
	}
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
		o.warn(ctx, "database unavailable, processing paused")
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
