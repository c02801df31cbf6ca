package backlog

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/internal/swap"
	"github.com/seambus/seambus/transport"
)

const (
	// brokerPatience limits the requests about one topic.
	brokerPatience = 30 * time.Second
	// peekMost is the largest lag whose events are read one by one.
	peekMost = 10_000
	// idsAtOnce is how many ids one statement looks for in the inbox.
	idsAtOnce = 200
	// slack is added to an age that is not exact. Some brokers count whole seconds.
	slack = time.Second
)

// topic is what a Reader remembers about a topic.
type topic struct {
	name      string
	delivered atomic.Int64 // the time of the latest delivery's event, in microseconds

	// Reader.turn guards the rest.
	answered, warned bool
	marks            []mark    // the latest readings; none unless the broker's count is delayed
	counted          time.Time // the broker's count includes the events from before this time
}

// Delivered notes the time of an event that has come from the broker.
func (r *Reader) Delivered(topic string, recorded time.Time) {
	if recorded.IsZero() {
		recorded = time.Now()
	}
	r.topics[topic].delivered.Store(recorded.UnixMicro())
	r.outage.delivered(recorded)
}

// mark says that at a time the outboxes had published all events that were recorded before another.
type mark struct{ at, before time.Time }

// noteOutboxes follows a broker whose count is up to delay old. Its zero covers only the events that
// an earlier reading, at least delay ago, has found published. The reading of the outboxes began at
// began, and found waiting.
func (t *topic) noteOutboxes(began time.Time, waiting []pending, delay time.Duration) {
	if delay == 0 {
		return
	}
	for len(t.marks) > 0 && time.Since(t.marks[0].at) >= delay {
		t.counted = t.marks[0].before
		t.marks = t.marks[1:]
	}
	for _, p := range waiting {
		if p.since.Before(began) {
			began = p.since
		}
	}
	t.marks = append(t.marks, mark{at: time.Now(), before: began})
}

// readBroker adds what the broker has. If the broker has refused the question from the start, for
// example because a right is missing, deadlines do not wait: each would wait for the whole limit.
func (r *Reader) readBroker(ctx context.Context, v *View, t *topic) {
	ctx, cancel := context.WithTimeout(ctx, brokerPatience)
	defer cancel()
	since, found, err := r.oldest(ctx, t)
	r.outage.answered(err)
	switch {
	case err == nil:
		t.answered = true
		if found {
			v.addf(since, "the broker has earlier events of topic %q", t.name)
		} else if len(t.marks) > 0 {
			v.addf(t.counted, "the broker may not have counted the latest events of topic %q", t.name)
		}
	case t.answered || ctx.Err() != nil || mayPass(err):
		v.addf(time.Time{}, "the backlog of topic %q cannot be read: %s", t.name, errtext.Clean(err))
	case !t.warned:
		t.warned = true
		r.cfg.Log.WarnContext(ctx, "backlog unknown, deadlines do not wait for it", "saga", r.cfg.Group, "topic", t.name, "error", errtext.Clean(err))
	}
}

// mayPass reports whether err is that of an outage.
func mayPass(err error) bool {
	trouble := dialect.TroubleOf(err)
	return errors.Is(err, transport.ErrUnavailable) || errors.Is(err, transport.ErrClosed) || errors.Is(err, context.DeadlineExceeded) ||
		trouble != dialect.NoTrouble && !trouble.HidesTable()
}

var errNoLag = errors.New("the transport does not report its lag")

// oldest returns the time of the group's oldest unfinished event. It uses the best that the transport
// has: the events themselves, the age of the oldest one, or the latest delivery.
func (r *Reader) oldest(ctx context.Context, t *topic) (since time.Time, found bool, _ error) {
	broker := swap.TransportFor(r.cfg.Transport, t.name)
	if lagger, ok := broker.(transport.Lagger); ok { // cheaper than Inspect
		lag, err := lagger.Lag(ctx, t.name, r.cfg.Group)
		if err != nil || lag == 0 {
			return since, false, err
		}
		if peeker, ok := broker.(transport.Peeker); ok && lag <= peekMost {
			if since, found, err := r.peek(ctx, peeker, t.name); err == nil || mayPass(err) {
				return since, found, err
			}
		}
	}
	asked := time.Now()
	state, err := swap.Inspect(ctx, broker, t.name, r.cfg.Group)
	switch {
	case err != nil || state.Lag == 0:
		return since, false, err
	case state.Lag < 0:
		return since, false, errNoLag
	case state.Oldest >= 0:
		return asked.Add(-state.Oldest - slack), true, nil
	default:
		return time.UnixMicro(t.delivered.Load()).Add(-slack), true, nil
	}
}

type peeked struct {
	source, id string
	recorded   time.Time
}

var errNoTime = errors.New("a message has no time")

// peek finds the oldest event by the time of its recording, which may be long before it was published.
// A group stores its position only about once a second, so peek asks the inbox what is finished.
func (r *Reader) peek(ctx context.Context, broker transport.Peeker, topic string) (since time.Time, found bool, _ error) {
	var events []peeked
	var unreadable error
	err := broker.Peek(ctx, topic, r.cfg.Group, func(msg *message.Message) {
		switch env, err := event.FromMessage(msg); {
		case err != nil || env.Time.IsZero():
			unreadable = errNoTime
		case !r.cfg.Ignores(topic, env.Type):
			events = append(events, peeked{env.Source, env.ID, env.Time})
		}
	})
	if err := errors.Join(err, unreadable); err != nil {
		return since, false, err
	}
	slices.SortFunc(events, func(a, b peeked) int { return a.recorded.Compare(b.recorded) })
	for page := range slices.Chunk(events, idsAtOnce) {
		left, err := r.notTaken(ctx, topic, page)
		if err != nil {
			return since, false, err
		}
		if len(left) > 0 {
			return left[0].recorded, true, nil
		}
	}
	return since, false, nil
}

// notTaken removes the events that the inbox has handled or parked.
func (r *Reader) notTaken(ctx context.Context, topic string, events []peeked) ([]peeked, error) {
	bySource := make(map[string][]string)
	for _, e := range events {
		bySource[e.source] = append(bySource[e.source], e.id)
	}
	for source, ids := range bySource {
		taken, err := r.cfg.Inbox.Taken(ctx, r.cfg.Group, topic, source, ids)
		if err != nil {
			return nil, err
		}
		events = slices.DeleteFunc(events, func(e peeked) bool { return e.source == source && slices.Contains(taken, e.id) })
	}
	return events, nil
}
