package watch

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/internal/flow/quiet"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/internal/store/watchstore"
	"github.com/seambus/seambus/transport"
)

// A reader is woken by copies of its own process, and by hints. Polls find the rest.
const (
	pollNotified = 10 * time.Second
	pollServer   = 200 * time.Millisecond
	pollSQLite   = time.Second
	pollQuiet    = 5 * time.Minute // in the test kit, while the database does not change
)

// The causes of a gap, as the log, health and status show them.
const (
	gapClone   = "the bus was stopped and its clone has resumed"
	gapGoexit  = "a watcher called runtime.Goexit"
	gapCopies  = "copies expired or were lost in the database or on the broker"
	gapOld     = "events published over ten minutes before the process started were skipped"
	gapDecoder = "an event could not be decoded"
	gapPanic   = "a watcher panicked"
)

// panicPause is the shortest time between two reports of [gapPanic]. Without it, a watcher that panics on
// every event would make its process reload all state for each of them.
const panicPause = time.Minute

// read calls the watchers with each copy until ctx ends. It holds no connection meanwhile, and one page
// in memory.
func (f *Feed) read(ctx context.Context) {
	defer func() {
		if ctx.Err() == nil { // a watcher has called runtime.Goexit, and the rest of its page is lost
			f.gap = gapGoexit
			f.of.running.Go(func() { f.read(ctx) })
		}
	}()
	changes := quiet.NewWatch(ctx, f.of.db)
	for failing, polls := false, false; ctx.Err() == nil; {
		f.reportGap(ctx)
		page, err := f.of.store.Read(ctx, f.name, f.position)
		if err != nil {
			if !failing && ctx.Err() == nil {
				f.log.WarnContext(ctx, "watchers cannot read events, retrying", "error", errtext.Clean(err))
			}
			failing = true
			clock.Sleep(ctx, retryPause)
			continue
		}
		if polls && len(page.Copies) > 0 && len(f.wake) == 0 {
			f.of.hints.Missed()
		}
		polls = false
		failing, f.position = false, page.Next
		if page.Missed {
			f.gap = gapCopies
		}
		f.reportGap(ctx)
		f.deliverAll(ctx, page.Copies)
		if !page.More && f.dueGap() == "" {
			f.done.Store(f.position.Number)
			polls = f.rest(ctx, f.pause(changes))
		}
	}
}

// deliverAll passes the copies to the watchers, except those published long before the process started.
func (f *Feed) deliverAll(ctx context.Context, copies []watchstore.Copy) {
	for _, c := range copies {
		old := !c.Published.IsZero() && c.Published.Before(f.oldest)
		if old && f.gap == "" { // it may only seem old, because this process's clock is ahead
			f.gap = gapOld
		}
		for ctx.Err() == nil && !old && !f.deliver(ctx, c) {
			clock.Sleep(ctx, retryPause)
		}
	}
}

// rest waits until the reader is woken, and returns true if the pause has passed first.
func (f *Feed) rest(ctx context.Context, pause time.Duration) bool {
	var panicDue <-chan time.Time
	if f.panicked {
		panicDue = time.After(time.Until(f.panicDue))
	}
	select {
	case <-time.After(pause):
		return true
	case <-panicDue:
	case <-f.wake:
	case <-ctx.Done():
	}
	return false
}

// behind tells the test kit what the watchers have yet to do, and wakes their reader.
func (fs *Feeds) behind(ctx context.Context) error {
	for _, f := range fs.all {
		end, err := fs.store.End(ctx, f.name)
		if err != nil {
			return err
		}
		if end.Number != f.done.Load() {
			f.signal()
			return fmt.Errorf("the watchers of topic %s have not finished", f.Name())
		}
	}
	return nil
}

func (f *Feed) pause(changes *quiet.Watch) time.Duration {
	switch {
	case f.of.hints.Listening():
		return pollNotified
	case f.of.store.Shared():
		return pollServer
	case changes.SkipsPoll():
		return pollQuiet
	default:
		return pollSQLite
	}
}

// dueGap returns the cause of a gap that must be reported now, or "".
func (f *Feed) dueGap() string {
	if f.panicked && !time.Now().Before(f.panicDue) {
		return gapPanic
	}
	return f.gap
}

// reportGap calls the OnMissed functions if the watchers may have missed events. If there is none, or one
// panics, the program's state may be stale, so health and status report the gap.
func (f *Feed) reportGap(ctx context.Context) {
	cause := f.dueGap()
	if cause == "" {
		return
	}
	f.gap = ""
	if cause == gapPanic {
		f.panicked = false
		defer func() { f.panicDue = time.Now().Add(panicPause) }() // a reload may take longer than the pause
	}
	f.log.WarnContext(ctx, "watchers may have missed events", "cause", cause)
	if len(f.Missed) == 0 && cause != gapOld { // a new process has no state from before its start
		f.Monitor.WatchersMissed(cause)
	}
	defer f.begin(new(event.Envelope)).Returned()
	for _, fn := range f.Missed {
		if err := recovered(func() error { fn(ctx); return nil }); err != nil {
			f.log.ErrorContext(ctx, "watcher panicked", "error", errtext.Clean(err), "stack", stackOf(err))
			f.Monitor.WatchersMissed(cause + ", and the OnMissed function panicked")
		}
	}
}

// begin follows the calls for one event, as the bus follows a handler.
func (f *Feed) begin(env *event.Envelope) *consume.Timer {
	return f.Monitor.Running.Begin(consume.Timed{First: env, Events: 1, Watcher: true, Began: time.Now(), Limit: f.Limit, Report: f.logOverdue})
}

func (f *Feed) logOverdue(env *event.Envelope, _ int) {
	f.log.Error("watcher has not returned", "event_id", env.ID, "type", env.Type, "key", env.PartitionKey, "after", f.Limit)
}

// note tells the monitor whether an event has reached its watchers. Other types may have other watchers, so
// only an event of the same type shows that a failure is over.
func (f *Feed) note(env *event.Envelope, err error) {
	switch {
	case err != nil:
		f.failed = &env.Type
		f.Monitor.WatchersFailed(consume.ExampleOf(env, err))
	case f.failed != nil && *f.failed == env.Type:
		f.failed = nil
		f.Monitor.WatchersWorked()
	}
}

// deliver gives an event to its watchers. An event counts as missed if it cannot be decoded, or if a watcher
// panics. deliver returns false if the event must be tried again.
func (f *Feed) deliver(ctx context.Context, c watchstore.Copy) (done bool) {
	msg := &message.Message{UUID: c.UUID, Metadata: c.Metadata, Payload: c.Payload}
	msg.SetContext(transport.WithDelivery(ctx, &transport.Delivery{Topic: f.Name(), Group: f.Group, Key: c.Key, Partition: -1, Deliveries: 1, Published: c.Published}))
	event.Attach(msg, f.Decoder)
	named := &event.Envelope{Source: c.Event.Source, ID: c.Event.ID, Type: c.Event.Type, PartitionKey: c.Event.Key}
	defer f.begin(named).Returned()
	var env *event.Envelope
	var e event.Event
	err := recovered(func() (err error) {
		if env, err = event.Of(msg); err == nil && f.needs(msg, env) {
			e, err = f.open(msg.Context(), env)
		}
		return err
	})
	if f.waitsForOutage(ctx, err, env) {
		return false
	}
	if err != nil {
		f.gap = gapDecoder
		f.log.ErrorContext(ctx, "watched event cannot be decoded", "message_id", c.UUID, "error", describe(err, env))
		f.note(named, errors.New(describe(err, env)))
	}
	if err != nil || e == nil {
		return true
	}
	span := f.Tracer.Start(msg)
	defer span.End()
	var panicked error
	for _, w := range f.Watchers {
		if !w.Wants(env.Type) {
			continue
		}
		if err := recovered(func() error { w.Call(msg.Context(), e); return nil }); err != nil {
			f.panicked, panicked = true, errors.New(describe(err, env))
			f.log.ErrorContext(msg.Context(), "watcher panicked", "event_id", env.ID, "type", env.Type, "error", panicked, "stack", stackOf(err))
		}
	}
	span.Returned(panicked)
	f.note(named, panicked)
	return true
}

// waitsForOutage reports whether err is an outage of a system that the decoder or the codec needs. Watchers
// wait only as long as copies are kept. Then they must learn that they miss events.
func (f *Feed) waitsForOutage(ctx context.Context, err error, env *event.Envelope) bool {
	if !errors.Is(err, event.ErrUnavailable) || errors.Is(err, event.ErrPermanent) {
		f.outageSince = time.Time{}
		return false
	}
	if f.outageSince.IsZero() {
		f.outageSince = time.Now()
		f.log.WarnContext(ctx, "watchers cannot decode events, retrying", "error", describe(err, env))
	}
	return time.Since(f.outageSince) < watchstore.Retention
}

// needs reports whether env must be decoded. A type that the topic does not list fails then, as for a
// handler: it may be what a newer release publishes in place of a watched one.
func (f *Feed) needs(msg *message.Message, env *event.Envelope) bool {
	if _, known := f.GoType(env.Type); !known {
		return !f.IgnoreUnknown || env.Type == "" && !consume.IsTombstone(msg, env)
	}
	return slices.ContainsFunc(f.Watchers, func(w Watcher) bool { return w.Wants(env.Type) })
}

// Wants reports whether w gets the events with this wire name.
func (w Watcher) Wants(wire string) bool { return w.Type == "" || w.Type == wire }

func (f *Feed) open(ctx context.Context, env *event.Envelope) (event.Event, error) {
	env, err := env.Decrypt(ctx, f.Keys)
	if err != nil {
		// Watchers do not wait for a key. The error cannot quote a payload.
		return nil, event.Permanent(event.Disclose(err))
	}
	return f.Decode(env)
}

// describe returns the text of err, unless it may quote a decrypted payload. env may be nil.
func describe(err error, env *event.Envelope) string {
	if env != nil && env.Encrypted() {
		err = consume.Conceal(err)
	}
	return errtext.Clean(err)
}

type panicError struct {
	value any
	stack []byte
}

func (e *panicError) Error() string { return fmt.Sprint("panic: ", e.value) }

func recovered(fn func() error) (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = &panicError{v, debug.Stack()}
		}
	}()
	return fn()
}

func stackOf(err error) string {
	if p, ok := errors.AsType[*panicError](err); ok {
		return string(p.stack)
	}
	return ""
}
