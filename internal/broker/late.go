package broker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/transport"
)

// Patience is how long a start waits for a broker that neither answers nor fails.
const Patience = 5 * time.Second

// HasOwnServer reports whether a transport has a broker of its own, which may be away while the process
// and its databases work.
func HasOwnServer(caps transport.Capabilities) bool { return caps.Durable && !caps.InDatabase }

// Pause waits after the given number of failed attempts, for at most five seconds. It returns false
// if ctx ends first.
func Pause(ctx context.Context, failures int) bool {
	d := min(time.Duration(failures)*250*time.Millisecond, 5*time.Second)
	return clock.Sleep(ctx, d/2+rand.N(d/2+1))
}

// Sketch is what the settings know about a transport without its broker.
type Sketch interface {
	transport.Promiser
	transport.Locator
	transport.Namer
}

// Late lets a service start before its broker answers. It is safe for concurrent use.
//
// It opens the real transport in the background, and tries again until that succeeds. Until then it knows
// what the settings promise, and each call that needs the broker fails as in an outage. Whether a broker is
// unreachable or refuses is decided by its own transport alone, with [transport.ErrUnreachable].
//
// A bus repeats Subscribe itself, because some transports first call their broker there; see bus/late.go.
type Late struct {
	sketch Sketch
	first  *state // before the end of the first attempt
	latest atomic.Pointer[state]
	heard  atomic.Bool // the broker has answered, although open may still run
	stop   context.CancelFunc
	ended  chan struct{}
}

// state is the result of one attempt. It has either a transport or an error.
type state struct {
	opened   transport.Transport
	err      error
	outdated chan struct{} // closed when the next attempt has ended
}

func (s *state) refused() bool { return s.err != nil && !errors.Is(s.err, transport.ErrUnreachable) }

// Open opens the real transport. It may call answered as soon as the broker has answered.
type Open func(ctx context.Context, answered func()) (transport.Transport, error)

// StartLate calls open in the background until it succeeds, or until Close. It goes on after a refusal
// too, for a program that runs only a relay. open gets the values of ctx, but not its end.
func StartLate(ctx context.Context, sketch Sketch, log *slog.Logger, open Open) *Late {
	t := &Late{sketch: sketch, ended: make(chan struct{})}
	t.first = &state{err: fmt.Errorf("%s: %w", sketch.Capabilities().Name, transport.ErrUnreachable), outdated: make(chan struct{})}
	t.latest.Store(t.first)
	ctx, t.stop = context.WithCancel(context.WithoutCancel(ctx))
	go t.run(ctx, log, open)
	return t
}

func (t *Late) run(ctx context.Context, log *slog.Logger, open Open) {
	defer close(t.ended)
	for attempt := 1; ; attempt++ {
		now := &state{outdated: make(chan struct{})}
		if opened, err := open(ctx, func() { t.heard.Store(true) }); err != nil {
			now.err = err
		} else {
			now.opened = opened
		}
		before := t.latest.Swap(now)
		close(before.outdated)
		switch {
		case ctx.Err() != nil:
		case now.err == nil && attempt > 1:
			log.InfoContext(ctx, "broker connected")
		case now.refused() && !before.refused() && attempt > 1:
			log.ErrorContext(ctx, "broker rejected the transport settings", "error", errtext.Clean(now.err))
		}
		if now.err == nil || !Pause(ctx, attempt) {
			return
		}
	}
}

// Await is like Tried, but returns after [Patience] if the broker has not answered at all. That
// time begins at since.
func (t *Late) Await(ctx context.Context, since time.Time) error {
	patience, cancel := context.WithDeadline(ctx, since.Add(Patience))
	defer cancel()
	if err := t.Tried(patience); !t.heard.Load() {
		return err
	}
	return t.Tried(ctx)
}

// Tried waits until the first attempt has ended, or until ctx ends. It returns the latest error.
func (t *Late) Tried(ctx context.Context) error {
	select {
	case <-t.first.outdated:
	case <-ctx.Done():
	}
	return t.Err()
}

// Err says why the transport is not open, or returns nil.
func (t *Late) Err() error { return t.latest.Load().err }

// Refusal waits until an attempt fails although the broker is reachable, and returns its error. It
// returns nil when ctx ends.
func (t *Late) Refusal(ctx context.Context) error {
	for {
		s := t.latest.Load()
		if s.refused() {
			return s.err
		}
		select {
		case <-s.outdated:
		case <-ctx.Done():
			return nil
		}
	}
}

// open returns the real transport, or says why it is not open.
func (t *Late) open() (transport.Transport, error) {
	s := t.latest.Load()
	if s.opened != nil {
		return s.opened, nil
	}
	select {
	case <-t.ended:
		if t.Err() != nil { // otherwise it was opened just now
			return nil, fmt.Errorf("%s: %w", t.sketch.Capabilities().Name, transport.ErrClosed)
		}
	default:
	}
	return nil, s.err
}

// Capabilities returns what the settings promise, until the transport is open.
func (t *Late) Capabilities() transport.Capabilities {
	if opened := t.latest.Load().opened; opened != nil {
		return opened.Capabilities()
	}
	return t.sketch.Capabilities()
}

// Close ends the attempts, and closes the transport if it is open.
func (t *Late) Close() error {
	t.stop()
	<-t.ended
	if opened := t.latest.Load().opened; opened != nil {
		return opened.Close()
	}
	return nil
}
