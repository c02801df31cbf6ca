package backlog

import (
	"context"
	"maps"
	"math"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/transport"
)

// Some brokers only count a group's unfinished events, and on a busy topic the count is never zero.
// A later delivery proves nothing there: keys run in parallel, and an answer may wait in a process
// behind an earlier event of its key. So each member measures its progress in rounds.
//
// A round begins with the broker's count, and is complete when the member has received that many
// events. Let e be an event that was unfinished at the beginning, and h the first unfinished event of
// e's key. The member sees h during the round: a broker hands out its events in their order, and
// partition.Lanes serves the keys in turn, so only counted events can be ahead of h. And h was
// recorded before e was published. So the earliest recording time of the round is a watermark.
// If an event has no time, it may be that h, so the rounds that have seen it prove nothing.

const (
	// roundEvery is how often a member begins a round, and reports to the inbox.
	roundEvery = 5 * time.Second
	// handOver is how long an event may belong to no live member. By default SQS hides the events of
	// a dead member for 30 seconds, and Kafka keeps its partitions for 45. Unless the broker knows
	// only one member, a round goes on for this time after its count is reached.
	handOver = time.Minute
	// shortestProof is how long the members may need for a watermark although they have no backlog: a
	// round must begin, reach its count, go on, and be reported.
	shortestProof = handOver + 3*roundEvery
)

// identity names an event of a topic.
type identity struct{ source, id string }

// deliveries is what a member has received of one topic. It is safe for concurrent use.
type deliveries struct {
	mu       sync.Mutex
	open     map[identity]delivery // those that run, or wait for another attempt
	finished tally                 // since the last call of take
}

type delivery struct {
	recorded time.Time // zero if unknown, which is before all other times
	failed   time.Time // zero while it runs
}

// tally sums up deliveries. earliest is valid only if there are any.
type tally struct {
	finished, open int64
	earliest       time.Time
}

func (t *tally) any() bool { return t.finished+t.open > 0 }

// include must be called before the delivery is counted.
func (t *tally) include(recorded time.Time) {
	if !t.any() || recorded.Before(t.earliest) {
		t.earliest = recorded
	}
}

// Timed returns env, or a copy with the time of its message if env has none. Only the brokers that
// cannot tell the age of a backlog matter here.
func Timed(env *event.Envelope, metadata map[string]string) *event.Envelope {
	if !env.Time.IsZero() {
		return env
	}
	timed := *env
	if ms, err := strconv.ParseInt(metadata["SentTimestamp"], 10, 64); err == nil {
		timed.Time = time.UnixMilli(ms)
	} else if at, err := time.Parse(time.RFC3339, metadata["amqp_timestamp"]); err == nil {
		timed.Time = at
	}
	if timed.Time.After(time.Now()) { // a producer may write milliseconds where AMQP wants seconds
		return env
	}
	return &timed
}

// Delivered notes an event that has come from the broker. Call ended after the attempt; finished is
// false if the broker will deliver the event again.
func (r *Reader) Delivered(topic string, env *event.Envelope) (ended func(finished bool)) {
	recorded := env.Time
	if !recorded.IsZero() { // the events of a relay always have a time
		r.outage.delivered(recorded)
	}
	d, id := &r.topics[topic].deliveries, identity{env.Source, env.ID}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.open[id] = delivery{recorded: recorded}
	select {
	case r.received <- struct{}{}:
	default:
	}
	return func(finished bool) {
		d.mu.Lock()
		defer d.mu.Unlock()
		if !finished {
			d.open[id] = delivery{recorded: recorded, failed: time.Now()}
			return
		}
		delete(d.open, id)
		d.finished.include(recorded)
		d.finished.finished++
	}
}

// take returns the open deliveries, and those that have finished since the last call.
func (d *deliveries) take() tally {
	d.mu.Lock()
	defer d.mu.Unlock()
	t := d.finished
	d.finished = tally{}
	for _, open := range d.open {
		t.include(open.recorded)
		t.open++
	}
	return t
}

// forgetTaken removes the failed deliveries that another member has handled or parked since. After the
// longest wait of a deadline it removes all, because some never reach the inbox.
func (r *Reader) forgetTaken(ctx context.Context, t *topic) {
	d := &t.deliveries
	var failed []peeked
	d.mu.Lock()
	for id, open := range d.open {
		if !open.failed.IsZero() {
			failed = append(failed, peeked{identity: id})
		}
	}
	d.mu.Unlock()
	taken := make(map[identity]bool)
	for page := range slices.Chunk(failed, idsAtOnce) {
		left, err := r.notTaken(ctx, t.name, slices.Clone(page))
		for _, e := range page {
			taken[e.identity] = err == nil && !slices.Contains(left, e)
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.open, func(id identity, open delivery) bool {
		return !open.failed.IsZero() && (taken[id] || time.Since(open.failed) > r.cfg.Limit)
	})
}

// round is one measurement.
type round struct {
	earliest time.Time     // of the events that the member has had since the beginning
	left     int64         // the count, without the events that have finished since
	grace    time.Duration // how long the round goes on after its count is reached
	ends     time.Time     // zero until the count is reached
}

// rounds overlap. The first one may be complete, and then stays until a later one is complete.
type rounds []round

// advance adds seen to all rounds, and returns the watermark or zero. If skip is true, the rounds do
// not wait for their counts.
func (rs *rounds) advance(seen tally, skip bool) (watermark time.Time) {
	now, latest := time.Now(), 0
	for i := range *rs {
		r := &(*rs)[i]
		if seen.any() && seen.earliest.Before(r.earliest) {
			r.earliest = seen.earliest
		}
		r.left -= seen.finished
		if r.ends.IsZero() && (r.left <= seen.open || skip) {
			r.ends = now.Add(r.grace)
		}
		if !r.ends.IsZero() && !r.ends.After(now) {
			watermark, latest = r.earliest, i
		}
	}
	*rs = (*rs)[latest:]
	return watermark
}

// progress is a member's measurement of one topic. It belongs to the goroutine of [Reader.Measure].
type progress struct {
	// The group's watermark needs a complete round of one member. The other members must only show
	// that they hold no earlier event. One without a delivery holds none, so own skips the count then.
	group, own rounds
	received   time.Time // when the member last had a delivery; zero while it rests
	askAt      time.Time // until then the broker is taken to tell the age itself
	onlyCounts bool      // the broker has counted events without telling their age
}

// Measure reports this member's progress to the inbox until ctx ends. It sends no request while the
// member receives nothing, and writes nothing if the broker tells the age of its events.
func (r *Reader) Measure(ctx context.Context) {
	for {
		select {
		case <-r.received:
		case <-ctx.Done():
			return
		}
		for r.measureAll(ctx) {
			if !clock.Sleep(ctx, roundEvery) {
				return
			}
		}
	}
}

// measureAll returns false if all topics rest.
func (r *Reader) measureAll(ctx context.Context) (active bool) {
	ctx, cancel := context.WithTimeout(ctx, brokerPatience)
	defer cancel()
	reports := make(map[string]report)
	for _, name := range r.cfg.Topics {
		t := r.topics[name]
		own := r.measure(ctx, t)
		if !t.progress.received.IsZero() {
			active = true
			if t.progress.onlyCounts {
				reports[name] = own
			}
		}
	}
	r.share(ctx, reports)
	return active
}

// measure advances the rounds of a topic, and begins a new one.
func (r *Reader) measure(ctx context.Context, t *topic) report {
	p, now := &t.progress, time.Now()
	r.forgetTaken(ctx, t)
	state := transport.GroupState{Lag: -1}
	if !p.received.IsZero() && !now.Before(p.askAt) {
		state = r.count(ctx, t)
	}
	seen := t.deliveries.take() // after the count, so that the new round counts only later deliveries
	switch {
	case seen.any() && p.received.IsZero(): // the member has held nothing before
		p.own, p.received = rounds{{earliest: now, ends: now}}, now
	case seen.any():
		p.received = now
	case now.Sub(p.received) > handOver:
		*p = progress{onlyCounts: p.onlyCounts}
		return report{}
	}
	own := report{Group: p.group.advance(seen, false), Own: p.own.advance(seen, seen.open == 0)}

	next := round{earliest: now.Add(-r.brokerOf(t).Capabilities().LagDelay), left: state.Lag, grace: handOver}
	if seen.any() && seen.earliest.Before(next.earliest) { // it may have finished after the count
		next.earliest = seen.earliest
	}
	if state.Members == 1 {
		next.grace = roundEvery // for an event that a worker has taken, and not yet noted
	}
	if state.Lag >= 0 {
		p.group, p.own = append(p.group, next), append(p.own, next)
	} else if seen.open == 0 {
		next.left = math.MaxInt64
		p.own = append(p.own, next)
	}
	return own
}

// count asks the broker. The lag is negative if it is unknown, or if the topic needs no round.
func (r *Reader) count(ctx context.Context, t *topic) transport.GroupState {
	state, err := r.brokerOf(t).Inspect(ctx, t.name, r.cfg.Group)
	switch {
	case err != nil:
		state.Lag = -1
	case state.Lag > 0 && state.Oldest < 0:
		t.progress.onlyCounts = true
	case state.Oldest > 0 && !t.progress.onlyCounts:
		t.progress.askAt = time.Now().Add(handOver)
		state.Lag = -1
	}
	return state
}
