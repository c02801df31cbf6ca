package backlog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/safetext/errtext"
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
	name       string
	deliveries deliveries
	progress   progress

	// Reader.turn guards the rest.
	answered, warned bool
	marks            []mark    // the readings that no watermark has passed yet
	cleared          time.Time // the group has finished the events that were recorded before this time
	lateUntil        time.Time // the first reading after the latest one that has found events in the outboxes
	late             bool      // the latest reading has found events in the outboxes
}

func (r *Reader) brokerOf(t *topic) broker.Transport {
	return broker.Of(r.cfg.Transport).For(t.name)
}

// mark says that at a time the outboxes had published all events that were recorded before another.
type mark struct{ at, before time.Time }

// noteOutboxes adds a mark. The reading of the outboxes began at began, and found waiting.
func (t *topic) noteOutboxes(began time.Time, waiting []pending) {
	for _, p := range waiting {
		if p.since.Before(began) {
			began = p.since
		}
	}
	if n := len(t.marks); n > 1 && time.Since(t.marks[n-2].at) < time.Second { // a long wait needs little memory
		t.marks = t.marks[:n-1]
	}
	t.marks = append(t.marks, mark{at: time.Now(), before: began})
	if t.late || len(waiting) > 0 {
		t.lateUntil = time.Now()
	}
	t.late = len(waiting) > 0
}

// pass moves cleared up to a watermark. An event may be published long after it was recorded, so the
// watermark clears only what an earlier reading has found published.
func (t *topic) pass(watermark time.Time) {
	for len(t.marks) > 0 && !t.marks[0].at.After(watermark) {
		t.cleared = t.marks[0].before
		t.marks = t.marks[1:]
	}
}

// position says how far the group is on the broker.
type position struct {
	// watermark is a time before which no unfinished event was published. Zero means unknown.
	watermark time.Time
	// seen is true if no unfinished event was recorded before the watermark either.
	seen bool
	// empty is true if the broker counts no unfinished event.
	empty bool
	// reported is true if the broker only counts, so that the members must tell the watermark.
	reported bool
	// local is true if the count does not show that the broker answers; see [transport.GroupState].
	local bool
	// backlog is true if the broker has counted events, although a later request has failed.
	backlog bool
}

// readBroker adds what the broker has. After an error deadlines wait, unless the question was ruled out
// from the start: each deadline would then wait for the whole limit.
func (r *Reader) readBroker(ctx context.Context, v *View, t *topic) {
	ctx, cancel := context.WithTimeout(ctx, brokerPatience)
	defer cancel()
	at, err := r.position(ctx, t)
	r.outage.answered(err)
	switch {
	case err == nil:
		t.answered = t.answered || !at.local
		r.addPosition(ctx, v, t, at)
	case t.answered || at.backlog || ctx.Err() != nil || !ruledOut(err):
		v.blockAllf("the backlog of topic %q cannot be read: %s", t.name, errtext.Clean(err))
	default:
		t.marks = nil
		if !t.warned {
			t.warned = true
			r.cfg.Log.WarnContext(ctx, "backlog unknown, deadlines do not wait for it", "saga", r.cfg.Group, "topic", t.name, "error", errtext.Clean(err))
		}
	}
}

func (r *Reader) addPosition(ctx context.Context, v *View, t *topic, at position) {
	reason := fmt.Sprintf("the broker has earlier events of topic %q", t.name)
	usual := usualWait + r.brokerOf(t).Capabilities().LagDelay
	if at.reported {
		usual += shortestProof
		var err error
		switch at.watermark, err = r.reported(ctx, t.name); {
		case errors.Is(err, errNoReport):
			reason += ", and " + err.Error()
		case err != nil:
			reason += ", or the progress in seambus_rates cannot be read: " + errtext.Clean(err)
		}
	}
	t.pass(at.watermark)
	// The broker's age leaves out the time in an outbox, which matters only if events have waited there.
	onTime := !at.reported && at.watermark.After(t.lateUntil)
	switch {
	case at.empty && at.seen:
	case at.empty:
		v.add(t.cleared, usual, fmt.Sprintf("the broker may not have counted the latest events of topic %q", t.name))
	case at.seen, onTime, !at.watermark.IsZero() && at.watermark.Before(t.cleared): // another service may publish late
		v.add(at.watermark, usual, reason)
	default:
		v.add(t.cleared, usual, reason)
	}
}

// ruledOut reports whether err says that the transport, its settings or its rights do not allow a
// question. Each other error may pass.
func ruledOut(err error) bool {
	if both, ok := errors.AsType[*broker.PairError](err); ok {
		return ruledOut(both.Old) && ruledOut(both.New)
	}
	return !isOutage(err) && (errors.Is(err, errors.ErrUnsupported) || lacksRight(err))
}

// lacksRight reports whether a database has refused a statement to its user. A refused login does not
// count: it may pass, for example while a password is rotated.
func lacksRight(err error) bool { return dialect.TroubleOf(err) == dialect.Denied }

var errNoLag = fmt.Errorf("the transport does not report its lag: %w", errors.ErrUnsupported)

// position uses the best that the transport has: the events themselves, the age of the oldest one, or
// only their number.
func (r *Reader) position(ctx context.Context, t *topic) (position, error) {
	from, asked := r.brokerOf(t), time.Now()
	delay := from.Capabilities().LagDelay
	empty := position{watermark: asked.Add(-delay), empty: true, seen: delay == 0}
	backlog := false
	if from.Can(broker.Lag) { // cheaper than Inspect
		lag, err := from.Lag(ctx, t.name, r.cfg.Group)
		if err != nil || lag == 0 {
			return empty, err
		}
		backlog = true
		if from.Can(broker.Peek) && lag <= peekMost {
			switch since, found, err := r.peek(ctx, from, t.name); {
			case err == nil && found:
				return position{watermark: since, seen: true}, nil
			case err == nil:
				return empty, nil
			case !errors.Is(err, errNoTime) && !ruledOut(err): // the age would miss an event that was published late
				return position{backlog: true}, err
			}
		}
	}
	state, err := from.Inspect(ctx, t.name, r.cfg.Group)
	switch {
	case err != nil:
		return position{backlog: backlog}, err
	case state.Lag == 0:
		return empty, nil
	case state.Lag < 0:
		return position{backlog: backlog}, errNoLag
	case state.Oldest >= 0:
		return position{watermark: asked.Add(-max(state.Oldest+slack, delay))}, nil
	default:
		return position{reported: true, local: state.Local}, nil
	}
}

type peeked struct {
	identity

	recorded time.Time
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
			events = append(events, peeked{identity{env.Source, env.ID}, env.Time})
		}
	})
	if err := cmp.Or(err, unreadable); err != nil {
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
