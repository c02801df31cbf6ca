// Package backlog finds out whether a saga still has to handle events from before a time.
//
// An event passes an outbox, the broker, and perhaps the inbox's parked events. A [Reader] asks them
// in this order, so that it misses no event that moves on meanwhile. The result is a [View].
//
// # The rule
//
// A topic's watermark is a time before which no unfinished event was published. A deadline runs when
// the watermark has passed a moment at which the outboxes had no event from before the deadline. If
// the broker shows its events, or tells their age and none has waited in an outbox, the watermark must
// only pass the deadline.
//
// # Files in reading order
//
//	reader.go    shares one reading among many deadlines; asks the outboxes
//	broker.go    the watermark, from what each kind of transport can tell
//	progress.go  how a member finds the watermark if the broker only counts
//	members.go   how the members share it in the inbox
//	outage.go    after an outage of the broker, waits for the relays of other services
//	parked.go    the inbox's parked events, whose instances are known
//	blocked.go   the dead letters for which deadlines wait
package backlog

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/internal/flow/outboxlink"
	"github.com/seambus/seambus/internal/private"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/swap"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// Pause is the shortest time between two readings.
const Pause = 100 * time.Millisecond

// usualWait is how long a deadline of a healthy saga may wait for events that are on their way.
const usualWait = 30 * time.Second

// Config describes a saga.
type Config struct {
	Group string
	// Topics are those of the saga's events, without the topic of its deadlines.
	Topics    []string
	Transport transport.Transport
	Inbox     *inboxstore.QueueReader
	Routes    *swap.Inbox
	Outboxes  []*outbox.Outbox
	Log       *slog.Logger
	// Limit is the longest wait of a deadline, except for held events.
	Limit time.Duration
	// Ignores reports whether the saga calls no step for events of a type.
	Ignores func(topic, eventType string) bool
	// Decoders has the decoder of each topic. Default: [event.FromMessage].
	Decoders map[string]event.Decoder
	// InstanceOf returns the id of an event's instance, or an empty string if it is unknown.
	InstanceOf func(ctx context.Context, topic string, env *event.Envelope) string
}

// Reader reads the backlog of one saga. It is safe for concurrent use.
type Reader struct {
	cfg    Config
	topics map[string]*topic
	plans  []swap.ReadPlans // of the outboxes
	outage outage

	id             string        // of this member in the inbox
	received       chan struct{} // wakes Measure
	shared, denied bool          // they belong to the goroutine of Measure

	turn   chan struct{} // a lock for the fields below
	last   *View
	expiry time.Time // of last
	parked map[parkedKey]parkedEvent
}

// New returns a reader. It sends no request.
func New(cfg Config) *Reader {
	r := &Reader{cfg: cfg, topics: make(map[string]*topic), id: rand.Text(), received: make(chan struct{}, 1), turn: make(chan struct{}, 1)}
	for _, name := range cfg.Topics {
		r.topics[name] = &topic{name: name, deliveries: deliveries{open: make(map[identity]delivery)}}
	}
	for _, box := range cfg.Outboxes {
		r.plans = append(r.plans, outboxlink.Of(box).Plans)
	}
	return r
}

// View is what a saga had not finished at one moment. It does not change.
type View struct {
	// Began is when the reading began.
	Began time.Time

	anyInstance []pending // events whose instance is unknown
	byInstance  map[string][]pending
	queued      map[int64]inboxstore.Queued
}

func newView() *View {
	return &View{Began: time.Now(), byInstance: make(map[string][]pending), queued: make(map[int64]inboxstore.Queued)}
}

// pending stands for unfinished events. The zero time is before all deadlines.
type pending struct {
	since  time.Time
	reason string
	usual  time.Duration // how long a deadline may wait for them although nothing is wrong
	lane   lane          // only of a parked event
	held   bool          // the limit of a deadline's wait does not apply

	deadLetter inboxstore.DeadLetterRef // blocks the lane; zero if none does
}

// Blocks says why a deadline of an instance must wait, or returns an empty string. own is the number of
// the parked event that asks, or zero. The events of its lane do not count, because they wait for it.
func (v *View) Blocks(id string, deadline time.Time, own int64) string {
	return v.reason(id, deadline, own, func(pending) bool { return true })
}

// Held reports whether a deadline must wait even after [Config.Limit], for an event of its instance in the inbox.
func (v *View) Held(id string, deadline time.Time, own int64) bool {
	return v.reason(id, deadline, own, func(p pending) bool { return p.held }) != ""
}

// Problem is like Blocks, but leaves out the waits that a healthy saga has too.
func (v *View) Problem(id string, deadline time.Time, own int64) string {
	return v.reason(id, deadline, own, func(p pending) bool { return p.usual == 0 || time.Since(deadline) > p.usual })
}

func (v *View) reason(id string, deadline time.Time, own int64, counts func(pending) bool) string {
	return v.find(id, deadline, own, counts).reason
}

// find returns the first entry that counts and delays the deadline, or zero.
func (v *View) find(id string, deadline time.Time, own int64, counts func(pending) bool) pending {
	q, parked := v.queued[own]
	for _, list := range [][]pending{v.anyInstance, v.byInstance[id]} {
		for _, p := range list {
			behindOwn := parked && p.lane == lane{q.Topic, q.Lane}
			if !p.since.After(deadline) && !behindOwn && counts(p) {
				return p
			}
		}
	}
	return pending{}
}

// Waited returns for how long the event with this number was parked, or zero.
func (v *View) Waited(sequence int64) time.Duration { return v.queued[sequence].Waited }

func (v *View) blockAllf(format string, args ...any) {
	v.add(time.Time{}, 0, fmt.Sprintf(format, args...))
}

func (v *View) add(since time.Time, usual time.Duration, reason string) {
	v.anyInstance = append(v.anyInstance, pending{since: since, reason: reason, usual: usual})
}

// Read returns a recent view that began at notBefore or later; a time in the future counts as now.
// What cannot be read blocks all deadlines. Read fails only if ctx ends. Do not call it in a
// transaction: it needs a connection of its own.
func (r *Reader) Read(ctx context.Context, notBefore time.Time) (*View, error) {
	if now := time.Now(); notBefore.After(now) {
		notBefore = now
	}
	select {
	case r.turn <- struct{}{}:
		defer func() { <-r.turn }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if left := time.Until(r.expiry); left > 0 {
		if !r.last.Began.Before(notBefore) {
			return r.last, nil
		}
		if !clock.Sleep(ctx, left) {
			return nil, context.Cause(ctx)
		}
	}
	v := r.read(ctx)
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	r.last = v
	r.expiry = time.Now().Add(max(Pause, time.Since(v.Began))) // reading takes half of the time at most
	return v, nil
}

func (r *Reader) read(ctx context.Context) *View {
	v := newView()
	for _, name := range r.cfg.Topics {
		first := len(v.anyInstance)
		for _, box := range r.cfg.Outboxes {
			readOutbox(ctx, v, box, name)
		}
		r.topics[name].noteOutboxes(v.Began, v.anyInstance[first:])
		if err := r.cfg.Routes.Lacks(ctx, broker.Of(r.cfg.Transport), transport.Subscription{Topic: name, Group: r.cfg.Group}, r.plans...); err != nil {
			v.blockAllf("another broker may have earlier events of topic %q: %v", name, err)
		}
		r.readBroker(ctx, v, r.topics[name])
	}
	r.readOutage(v)
	if err := r.readParked(ctx, v); err != nil {
		v.blockAllf("the inbox cannot be read: %v", err)
	}
	return v
}

// readOutbox adds the rows that are not published. A row that the broker has refused for good does not
// count, like a dead letter.
func readOutbox(ctx context.Context, v *View, box *outbox.Outbox, topic string) {
	switch since, err := private.Of(box).Oldest(ctx, box, topic); {
	case lacksRight(err): // a process that only records may lack the right
	case err != nil:
		v.blockAllf("outbox %s cannot be read: %v", box.Name(), err)
	case !since.IsZero():
		v.add(since, usualWait, fmt.Sprintf("outbox %s has not published earlier events of topic %q", box.Name(), topic))
	}
}
