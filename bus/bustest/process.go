package bustest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/crash"
	"github.com/seambus/seambus/internal/flow/quiet"
)

var (
	// errDied is the error of calls that an injected crash has interrupted.
	errDied = errors.New("bustest: the process died")
	// errRecorded is the error of a crash before the commit.
	errRecorded = fmt.Errorf("%w at %q", errDied, crash.Recorded)
)

// processes has what [Kit.Start] and [Kit.Run] have started.
type processes struct {
	running sync.WaitGroup

	mu       sync.Mutex
	count    int
	lives    map[*life]struct{}
	watchers []*watchers                // one for each process that runs
	calls    map[chan struct{}]struct{} // running handler calls, including those of dead processes
	broken   []error                    // errors of processes that ended by themselves
	stopping bool
}

// life is one run of a process, from its start to its crash or its normal end.
type life struct {
	ctx    context.Context
	cancel context.CancelFunc

	mu      sync.Mutex
	dead    bool
	members []func() // each one crashes a subscriber of the transport, or the replay of an inbox
}

type lifeKey struct{}

// lifeOf returns the life that ctx belongs to. It returns nil for the test's own context.
func lifeOf(ctx context.Context) *life {
	l, _ := ctx.Value(lifeKey{}).(*life)
	return l
}

// join adds a member to the process. In a dead process the member crashes at once.
func (l *life) join(kill func()) {
	l.mu.Lock()
	l.members = append(l.members, kill)
	dead := l.dead
	l.mu.Unlock()
	if dead {
		kill()
	}
}

func (l *life) isDead() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.dead
}

// die stops everything in the process at once. The process passes no more points and settles no
// more messages, and its leases keep running.
func (l *life) die() {
	l.mu.Lock()
	l.dead = true
	members := l.members
	l.mu.Unlock()
	for _, kill := range members {
		kill()
	}
	l.cancel()
}

// hook returns the crash hook of the process that l belongs to.
func (k *Kit) hook(l *life) crash.HookFunc {
	return func(ctx context.Context, p crash.Point) error {
		if p == crash.InboxCommitted {
			k.seen.committed(ctx) // a process that crashes here has committed
		}
		if l != nil && l.isDead() {
			return errDied
		}
		if p == crash.Stopping {
			return nil
		}
		defer k.moved()
		if k.faults.crashes(Point(p)) {
			if l != nil {
				l.die()
			}
			if p == crash.Recorded {
				return errRecorded
			}
			return fmt.Errorf("%w at %q", errDied, p)
		}
		k.seen.pass(ctx, p)
		return nil
	}
}

// Start runs the kit's bus and relay until the test ends or [Kit.Stop] is called. It returns once
// all subscriptions are open, and fails the test if the bus cannot start. The bus is restarted
// after an injected crash.
func (k *Kit) Start() {
	k.tb.Helper()
	k.checkHandlers()
	up := make(chan error, 1)
	var once sync.Once
	ready := func(err error) { once.Do(func() { up <- err }) }
	k.Run(func(ctx context.Context) error {
		b := k.nextBus()
		over := make(chan struct{})
		defer close(over)
		go func() {
			select {
			case <-b.Ready():
				ready(nil)
			case <-over:
			}
		}()
		err := b.Run(ctx)
		ready(err)
		return err
	})
	if err := <-up; err != nil {
		k.tb.Fatalf("bustest: start: %v", err)
	}
}

// nextBus returns the bus to run now. A bus runs once.
func (k *Kit) nextBus() *bus.Bus {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.used {
		k.bus = k.bus.Clone()
	}
	k.used = true
	return k.bus
}

// Run runs fn as a simulated process of the code under test, and calls it again after an injected
// crash. fn should create its buses and outboxes on [Kit.Transport], run them with ctx, and return
// once they have stopped. ctx is canceled when the test ends or [Kit.Stop] is called, and the test
// fails if fn returns before that. Run does not wait for fn to become ready.
func (k *Kit) Run(fn func(ctx context.Context) error) {
	p := &k.processes
	w := new(watchers)
	p.mu.Lock()
	p.stopping = false
	p.count++
	p.watchers = append(p.watchers, w)
	p.mu.Unlock()
	p.running.Go(func() {
		for k.live(fn, w) {
		}
		p.mu.Lock()
		p.count--
		p.watchers = slices.DeleteFunc(slices.Clone(p.watchers), func(other *watchers) bool { return other == w })
		p.mu.Unlock()
		k.moved()
	})
}

// live runs a process once. It reports whether the process crashed and must be started again.
func (k *Kit) live(fn func(ctx context.Context) error, w *watchers) bool {
	p := &k.processes
	l := new(life)
	ctx, cancel := context.WithCancel(context.WithValue(context.Background(), lifeKey{}, l))
	defer cancel()
	if k.bubble {
		ctx = quiet.With(ctx, &k.hints)
	}
	l.ctx, l.cancel = crash.With(quiet.WithAwaiter(ctx, w.add), k.hook(l)), cancel
	p.mu.Lock()
	if p.stopping {
		p.mu.Unlock()
		return false
	}
	p.lives[l] = struct{}{}
	p.mu.Unlock()

	err := fn(l.ctx)

	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.lives, l)
	switch {
	case l.isDead():
		return true
	case err == nil && p.stopping:
	case err == nil:
		p.broken = append(p.broken, errors.New("a process exited unexpectedly"))
	default:
		p.broken = append(p.broken, err)
	}
	return false
}

// calling records a handler call. The returned function records its end.
func (p *processes) calling() (end func()) {
	call := make(chan struct{})
	p.mu.Lock()
	defer p.mu.Unlock()
	p.calls[call] = struct{}{}
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.calls, call)
		close(call)
	}
}

// waitForCalls waits for handlers that still run after a crash. Virtual time stops when the test's
// goroutine ends, so a handler that sleeps would then never end.
func (p *processes) waitForCalls() {
	for {
		p.mu.Lock()
		calls := slices.Collect(maps.Keys(p.calls))
		p.mu.Unlock()
		if len(calls) == 0 {
			return
		}
		for _, call := range calls {
			<-call
		}
	}
}

// Stop stops everything started by [Kit.Start] and [Kit.Run]. It fails the test if a process
// returns an error or does not exit within the [WithPatience] timeout. The kit calls Stop when the
// test ends. Start may be called again afterward.
func (k *Kit) Stop() {
	k.tb.Helper()
	p := &k.processes
	p.mu.Lock()
	p.stopping = true
	for l := range p.lives {
		l.cancel()
	}
	p.mu.Unlock()
	ended := make(chan struct{})
	go func() {
		p.running.Wait()
		if k.bubble {
			p.waitForCalls()
		}
		close(ended)
	}()
	select {
	case <-ended:
	case <-time.After(k.cfg.patience):
		k.tb.Errorf("bustest: stop: a process is still running %v after its context was canceled", k.cfg.patience)
	}
	p.mu.Lock()
	broken := p.broken
	p.broken = nil
	p.mu.Unlock()
	for _, err := range broken {
		k.tb.Errorf("bustest: %v", err)
	}
}

// Crash kills everything that [Kit.Start] and [Kit.Run] have started, at any step, and starts it
// again.
func (k *Kit) Crash() {
	p := &k.processes
	p.mu.Lock()
	all := slices.Collect(maps.Keys(p.lives))
	p.mu.Unlock()
	for _, l := range all {
		l.die()
	}
}

// CrashAt kills the next process that reaches p, once, and restarts it. Its in-flight events are
// redelivered when its leases expire. If the test itself reaches p while recording, only that call
// is interrupted; see [Kit.Record] and [Kit.Do]. CrashAt fails the test if p is not one of the
// [Point] constants.
func (k *Kit) CrashAt(p Point) {
	k.tb.Helper()
	if all := append(allPoints(), Called); !slices.Contains(all, p) {
		k.tb.Errorf("bustest: crash at %q: the valid points are %q", p, all)
		return
	}
	k.faults.crashAt(p)
}
