// Package shutdown decides when each part of a service stops. No other package does.
//
// config.Open creates one [Owner] for a stack. Run, RunWith and Serve of an app or a stack call
// [Owner.Run] with a [Plan], and Close calls [Owner.Close]. The owner calls the [Bus], the plan's
// server, and the function that closes the broker and the databases. These parts know how to stop,
// but not when. A bus that runs without a stack has no owner.
//
// Each cause ends the same context, and the first one counts: the caller's context, a signal, Close,
// a server that returns, and a bus that fails. A service then stops in this order:
//
//  1. /readyz fails, and the bus begins no handler. It refuses events that would now be lost.
//  2. After the notice for the load balancer, the context of the server ends.
//  3. The server and the running handlers finish. They share one deadline.
//  4. The groups that copy events for watchers stop. Until here a request could read a cache that only
//     this process's copies keep fresh.
//  5. The watchers end, and the broker and the databases close.
//
// There are three exceptions. A stack without an app stops its handlers after its server. With
// [Plan.LeaveOpen], step 5 waits for the caller's context. Step 4 does not: main may exit when Run returns,
// and a group that was not left would delay the watchers of all processes. Close does not wait for the
// server, because a request may be its caller.
//
// A server that returns nil by itself is a batch job. Before step 1, the owner gives the relays time to
// publish its events. Any other cause ends that wait.
//
// A part that fails skips no step, and Run returns the errors of all parts. The owner cannot end a
// server that hangs. It reports [Owner.Overdue], so that the liveness probe ends the process.
package shutdown

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/internal/safetext/errtext"
)

// Notice is how long a stopping service still accepts requests. A load balancer needs a moment to
// notice the stop, and would otherwise send requests to a closed port.
const Notice = 5 * time.Second

// overdueAfter is how long after its deadline a stop may go on before it is overdue.
const overdueAfter = 10 * time.Second

// callerTime is how long Run waits after a signal for its context to end. It is well below the 10 seconds
// after which Docker kills a process.
const callerTime = 5 * time.Second

var errSignal = errors.New("signal")

// Bus is what an owner needs of a bus.
type Bus struct {
	// Run and Shutdown are the methods of the bus.
	Run, Shutdown func(ctx context.Context) error
	// LastRun tells the bus that its transport closes after this run, and that its handlers stop when
	// stop ends. The owner calls it before Run.
	LastRun func(stop context.Context)
	// StopCopiers and StopWatchers end what such a Run leaves running. StopWatchers includes StopCopiers.
	StopCopiers, StopWatchers func() error
	// DrainTimeout is the time for running handlers.
	DrainTimeout time.Duration
}

// Parts is what an owner stops.
type Parts struct {
	Bus Bus
	// Check runs before the bus. After an error nothing starts.
	Check func(ctx context.Context) error
	// AwaitPublished waits until the events that this process has recorded are published, or until ctx
	// ends. The owner calls result after the relays have stopped, because they publish until then.
	AwaitPublished func(ctx context.Context) (result func() error)
	// Close closes the broker and the databases. The owner calls it once.
	Close func() error
	// DrainTimeout is the time for running requests.
	DrainTimeout time.Duration
	Log          *slog.Logger
}

// Plan says what runs beside the bus, and how it stops.
type Plan struct {
	// Serve is the server. It must finish its requests and return when its context ends. It may be nil.
	Serve func(ctx context.Context) error
	// Service is set by an app. The handlers then stop first.
	Service bool
	// Signals calls first at the first signal, until release is called. If it is nil, signals are not a cause.
	Signals func(first func()) (release func())
	// LeaveOpen is for a caller that may handle signals too, and then finishes requests of its own.
	// After a signal, the watchers, the broker and the databases stay until the caller's context ends. This does
	// not apply to a context that cannot end.
	LeaveOpen bool
}

// Owner runs and stops the parts of one stack. It is safe for concurrent use.
type Owner struct {
	parts Parts

	probed  atomic.Bool
	unready atomic.Bool
	overdue atomic.Bool

	serving     context.Context // ends in step 2
	stopServing context.CancelFunc
	open        context.Context // ends when Close is called
	beginClose  context.CancelFunc
	closeOnce   func() error
}

// New returns the owner of parts.
func New(parts Parts) *Owner {
	o := &Owner{parts: parts}
	o.serving, o.stopServing = context.WithCancel(context.Background())
	o.open, o.beginClose = context.WithCancel(context.Background())
	o.closeOnce = sync.OnceValue(o.close)
	return o
}

// Run runs the bus and the server of plan until they have stopped. The server runs in the caller's
// goroutine.
func (o *Owner) Run(ctx context.Context, plan Plan) error {
	defer o.stopServing()
	if err := o.parts.Check(ctx); err != nil {
		return errors.Join(err, o.Close())
	}
	stop, begin := context.WithCancelCause(ctx)
	defer begin(nil)
	if plan.Signals != nil {
		defer plan.Signals(func() { begin(errSignal) })()
	}
	if plan.Service { // a stack's server learns of Close when the bus has ended
		defer context.AfterFunc(o.open, func() { begin(nil) })()
	}
	callerGoesOn := func() bool {
		signalled := errors.Is(context.Cause(stop), errSignal)
		return plan.LeaveOpen && signalled && ctx.Done() != nil && ctx.Err() == nil && o.open.Err() == nil
	}
	if plan.Service && plan.Serve == nil {
		plan.Serve = func(serving context.Context) error {
			if <-serving.Done(); callerGoesOn() {
				o.awaitCaller(ctx)
			}
			return nil
		}
	}
	err := o.runParts(stop, func() { begin(nil) }, plan)
	err = errors.Join(err, o.parts.Bus.StopCopiers())
	if callerGoesOn() {
		context.AfterFunc(ctx, o.closeAndLog)
		return err
	}
	return errors.Join(err, o.Close())
}

// runParts returns after step 3. begin ends stop.
func (o *Owner) runParts(stop context.Context, begin func(), plan Plan) error {
	bus := o.parts.Bus
	if plan.Serve == nil {
		bus.LastRun(stop)
		return bus.Run(stop)
	}
	var steps sync.WaitGroup
	defer steps.Wait()
	defer begin() // Serve may panic
	live, end := context.WithCancel(context.WithoutCancel(stop))
	defer end()
	running, stopBus := context.WithCancel(live)
	defer stopBus()

	serving, handling := stop, running
	if plan.Service {
		afterNotice, stopServer := context.WithCancel(live)
		defer stopServer()
		serving, handling = afterNotice, stop
		steps.Go(func() {
			<-stop.Done()
			o.stopService(live, stopServer)
		})
	}
	bus.LastRun(handling)
	ended := make(chan error, 1)
	go func() {
		ended <- bus.Run(running)
		begin()
	}()
	err := plan.Serve(serving)
	published := func() error { return nil }
	if err == nil && stop.Err() == nil && o.open.Err() == nil {
		waiting, cancel := context.WithTimeout(stop, bus.DrainTimeout)
		published = o.parts.AwaitPublished(waiting)
		cancel()
	}
	begin()
	stopBus()
	err = errors.Join(err, <-ended)
	return errors.Join(err, published())
}

// stopService does steps 1 and 2, and watches the deadline of step 3. live ends with that step.
func (o *Owner) stopService(live context.Context, stopServer func()) {
	o.unready.Store(true)
	o.parts.Log.InfoContext(live, "service is stopping")
	var notice time.Duration
	if o.probed.Load() {
		notice = min(Notice, o.parts.DrainTimeout)
	}
	deadline, cancel := context.WithTimeout(live, notice+o.parts.Bus.DrainTimeout)
	defer cancel()
	var draining sync.WaitGroup
	defer draining.Wait()
	draining.Go(func() { _ = o.parts.Bus.Shutdown(deadline) }) // Run of the bus returns the same error

	clock.Sleep(live, notice)
	o.stopServing()
	stopServer()

	select {
	case <-time.After(max(o.parts.DrainTimeout, o.parts.Bus.DrainTimeout) + overdueAfter):
		o.overdue.Store(true)
	case <-live.Done():
	}
}

// awaitCaller gives the caller's own requests their time, because main may exit when Run returns. The
// wait has a limit, because another caller ends its context only after Run has returned.
func (o *Owner) awaitCaller(ctx context.Context) {
	limit := min(callerTime, o.parts.DrainTimeout)
	o.parts.Log.InfoContext(ctx, "waiting for Run's context to be canceled", "timeout", limit,
		"remedy", "if the program has nothing to finish, pass the context of signal.NotifyContext")
	select {
	case <-ctx.Done():
	case <-o.open.Done():
	case <-time.After(limit):
	}
}

// Close begins the stop, waits for the handlers, and does steps 4 and 5. Later calls return the same error.
func (o *Owner) Close() error { return o.closeOnce() }

func (o *Owner) close() error {
	o.beginClose()
	deadline, cancel := context.WithTimeout(context.Background(), o.parts.Bus.DrainTimeout)
	defer cancel()
	_ = o.parts.Bus.Shutdown(deadline) // Run of the bus returns the same error
	return errors.Join(o.parts.Bus.StopWatchers(), o.parts.Close())
}

func (o *Owner) closeAndLog() {
	if err := o.Close(); err != nil {
		o.parts.Log.Warn("broker or database did not close", "error", errtext.Clean(err))
	}
}

// Probed notes that /healthz or /readyz was asked. A load balancer may then send the requests,
// and gets [Notice].
func (o *Owner) Probed() { o.probed.Store(true) }

// Unready reports whether a service has begun to stop.
func (o *Owner) Unready() bool { return o.unready.Load() }

// Overdue reports whether the stop of a service has missed its deadline.
func (o *Owner) Overdue() bool { return o.overdue.Load() }

// Stopping returns a channel that is closed when the server must stop accepting requests.
func (o *Owner) Stopping() <-chan struct{} { return o.serving.Done() }

// ServerFailed closes the channel of Stopping, so that streams end. A server calls it if it has lost
// its port, before it waits for its last requests.
func (o *Owner) ServerFailed() { o.stopServing() }

// DrainTimeout returns the time for running requests.
func (o *Owner) DrainTimeout() time.Duration { return o.parts.DrainTimeout }

// DefaultDrain is how long handlers may continue after Run's context has ended.
const DefaultDrain = 30 * time.Second
