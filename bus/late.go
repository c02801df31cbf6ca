package bus

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/flow/outboxlink"
	"github.com/seambus/seambus/internal/observe/sharedlog"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/transport"
)

// WithLateSubscriptions allows Run to start while a broker is unreachable; see
// [transport.ErrUnreachable]. Run waits up to five seconds for the broker, starts the relays, and
// opens the remaining subscriptions once the broker is back. Until then, [Bus.Health] reports
// non-blocking problems and [Bus.Ready] stays open. Any other subscription error still stops Run,
// and is a blocking problem until Run has returned.
//
// Without this option, Run fails immediately. Package config enables it if the config file has an
// outbox and does not set require_broker.
func WithLateSubscriptions() Option {
	return busOption(func(c *config) { c.lateSubscriptions = true })
}

// opener opens the subscriptions of one Run. Each one that may be late has a goroutine.
type opener struct {
	late    []*opening
	results chan *opening // has room for all of late
	left    int           // results that Run has not taken yet
	running sync.WaitGroup
}

// opening is a subscription that may be late.
type opening struct {
	members []*member          // the one at the broker, and the one for parked events
	cancel  context.CancelFunc // ends the attempts, and also the open subscription
	tried   chan struct{}      // closed when the first attempt has ended
	err     error              // the result; valid after it was sent
	taken   bool               // only Run uses it

	waits atomic.Pointer[error] // the latest reason why the subscription is not open
	// refusal is an error that stops Run, or will stop it unless its cause disappears. It keeps the
	// process from being ready, and only an open subscription clears it.
	refusal atomic.Pointer[error]
}

func (l *opening) refuse(err error) {
	l.refusal.Store(&err)
	l.waits.Store(&err)
}

// open returns the members that are open after the first attempts. The opener is never nil.
func (b *execution) open(handlers, copiers *stage) (*opener, []*member, error) {
	members := slices.Concat(handlers.members, copiers.members)
	o := &opener{results: make(chan *opening, len(members))}
	var open []*member
	for i, m := range members {
		mayBeLate := b.config.lateSubscriptions && b.transport.MayBeLate(m.Topic.Name())
		switch {
		case !mayBeLate:
			open = append(open, m)
		case m.main == nil:
			o.late = append(o.late, &opening{members: members[i : i+1], tried: make(chan struct{})})
		default: // it follows its main member
			o.late[len(o.late)-1].members = members[i-1 : i+1]
		}
	}
	within := func(s *stage) context.Context { return sharedlog.WithLogger(s.live, b.config.logger) }
	for _, l := range o.late {
		o.start(within(l.members[0].stage), l, b.config.logger)
	}
	errs := []error{subscribe(within(handlers), handlers.own(open)), subscribe(within(copiers), copiers.own(open))}
	o.awaitFirstAttempts(handlers.live)
	for len(o.results) > 0 {
		opened, err := o.take(<-o.results)
		open = append(open, opened...)
		errs = append(errs, err)
	}
	return o, open, errors.Join(errs...)
}

func (o *opener) start(ctx context.Context, l *opening, log *slog.Logger) {
	ctx, l.cancel = context.WithCancel(ctx)
	l.waits.Store(&transport.ErrUnreachable)
	if b := l.members[0].beginner; b != nil {
		b.onConflict = l.refuse
	}
	o.left++
	tried := sync.OnceFunc(func() { close(l.tried) })
	o.running.Go(func() {
		defer tried()
		if l.err = l.subscribe(ctx, log, tried); l.err == nil {
			l.refusal.Store(nil)
		} else if ctx.Err() == nil {
			l.refuse(l.err)
		}
		o.results <- l
	})
}

// subscribe tries until the broker answers. It calls failed after each attempt without an answer.
func (l *opening) subscribe(ctx context.Context, log *slog.Logger, failed func()) error {
	log = log.With("topic", l.members[0].Topic.Name(), "group", l.members[0].Group)
	for attempt := 1; ; attempt++ {
		err := subscribe(ctx, l.members[:1])
		if err == nil {
			if attempt > 1 {
				log.InfoContext(ctx, "subscription opened")
			}
			l.waits.Store(nil)
			return subscribe(ctx, l.members[1:])
		}
		if ctx.Err() != nil || !errors.Is(err, transport.ErrUnreachable) {
			return err
		}
		if attempt == 1 {
			log.WarnContext(ctx, "broker unreachable, waiting to subscribe", "error", errtext.Clean(err))
		}
		l.waits.Store(&err)
		failed()
		if !broker.Pause(ctx, attempt) {
			return err
		}
	}
}

// awaitFirstAttempts gives a broker the time to refuse a subscription before the process is ready.
func (o *opener) awaitFirstAttempts(ctx context.Context) {
	patience := time.NewTimer(broker.Patience)
	defer patience.Stop()
	for _, l := range o.late {
		select {
		case <-l.tried:
		case <-patience.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// take returns the members of a result, or its error.
func (o *opener) take(l *opening) ([]*member, error) {
	o.left--
	if l.err != nil {
		return nil, l.err
	}
	l.taken = true
	return l.members, nil
}

// stop ends the subscriptions that Run has not taken, and waits for their goroutines.
func (o *opener) stop() {
	for _, l := range o.late {
		if !l.taken {
			l.cancel()
		}
	}
	o.running.Wait()
}

// refusal returns the first refusal of a subscription, or nil.
func (o *opener) refusal() error {
	for _, l := range o.late {
		if err := l.refusal.Load(); err != nil {
			return *err
		}
	}
	return nil
}

// waitsForBroker returns an error if s waits for an unreachable broker, or if s is nil and any
// subscription does. o may be nil.
func (o *opener) waitsForBroker(s *subscription) error {
	return o.firstWait(func(m *member, cause error) bool {
		return (s == nil || m.Name() == s.Name()) && errors.Is(cause, transport.ErrUnreachable)
	})
}

// hold keeps the relays and Publish from publishing a topic whose subscriptions are not open. On
// some brokers, such as SNS, a new group would never get what is published before it has
// subscribed. o may be nil.
func (o *opener) hold(topic string) error {
	return o.firstWait(func(m *member, _ error) bool { return m.Topic.Name() == topic })
}

// wakeRelays makes the relays publish the rows that they have held for a subscription.
func (b *execution) wakeRelays() {
	for _, box := range b.config.boxes {
		outboxlink.Of(box).Wake()
	}
}

func (o *opener) firstWait(matches func(m *member, cause error) bool) error {
	if o == nil {
		return nil
	}
	for _, l := range o.late {
		if err := l.waits.Load(); err != nil && matches(l.members[0], *err) {
			return waitError{*err}
		}
	}
	return nil
}

// waitError is the latest error of a subscription that is not open. It hides the causes,
// because a caller would take some of them for a refusal of its message.
type waitError struct{ cause error }

func (e waitError) Error() string { return "not subscribed yet: " + e.cause.Error() }

func (waitError) Unwrap() error { return transport.ErrUnreachable }
