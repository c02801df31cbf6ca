package backlog

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/store/inboxstore"
)

// payloadsAtOnce is how many parked events one statement reads.
const payloadsAtOnce = 100

type lane struct{ topic, key string }

// parkedKey has the id, because a database may give a number again after a failover.
type parkedKey struct {
	sequence int64
	id       string
}

type parkedEvent struct {
	instance string // empty if it is unknown
	recorded time.Time
}

// readParked adds the events that wait in the inbox: retries, repairs, held keys and their dead letters.
// They delay only the deadlines of their own instances. If an event cannot be read, its key counts as the
// id of its instance. It then also delays all other deadlines, unless it waits for an operator.
func (r *Reader) readParked(ctx context.Context, v *View) error {
	for _, topic := range r.cfg.Topics {
		if awaits, err := r.cfg.Inbox.AwaitsPast(ctx, r.cfg.Group, topic); err != nil {
			return err
		} else if awaits {
			v.blockAllf("a repair or backfill of topic %q has not ended", topic)
		}
	}
	queued, err := r.cfg.Inbox.Queued(ctx, r.cfg.Group)
	if err != nil {
		return err
	}
	for _, q := range queued {
		v.queued[q.Sequence] = q
	}
	queued = slices.DeleteFunc(queued, func(q inboxstore.Queued) bool { return r.topics[q.Topic] == nil })
	if err := r.decodeNew(ctx, queued); err != nil {
		return err
	}
	reasons := make(map[string]string)
	for _, topic := range r.cfg.Topics {
		reasons[topic] = fmt.Sprintf("earlier events of topic %q wait in the inbox", topic)
	}
	// An event cannot run before those ahead of it in its lane, so it counts with their time if that is
	// later. Otherwise it would block the deadline for which one of them waits.
	latest := make(map[lane]time.Time)
	heads := make(map[lane]inboxstore.Queued)
	for _, q := range queued {
		e, exists := r.parked[parkedKey{q.Sequence, q.ID}]
		if !exists {
			continue
		}
		l := lane{q.Topic, q.Lane}
		if e.recorded.After(latest[l]) {
			latest[l] = e.recorded
		}
		if _, known := heads[l]; !known {
			heads[l] = q
		}
		p := pending{since: latest[l], reason: reasons[q.Topic], lane: l}
		if e.instance == "" && !heads[l].Dead {
			v.anyInstance = append(v.anyInstance, p)
		}
		id := cmp.Or(e.instance, q.Lane)
		head := heads[l]
		p.deadLetter = v.deadLetterOf(&head)
		p.held = p.deadLetter.Sequence != 0 || r.outlastsLimit(head)
		v.byInstance[id] = append(v.byInstance[id], p)
	}
	return nil
}

// outlastsLimit reports whether a deadline waits for the lane with this first event, however long it has
// waited. It does unless this event has failed for longer than the limit. A redriven event gets all its
// attempts again.
func (r *Reader) outlastsLimit(head inboxstore.Queued) bool {
	return head.Redriven || head.Tried < r.cfg.Limit
}

// decodeNew makes r.parked describe the queued events. It reads each payload only once.
func (r *Reader) decodeNew(ctx context.Context, queued []inboxstore.Queued) error {
	before := r.parked
	r.parked = make(map[parkedKey]parkedEvent, len(queued))
	var missing []int64
	for _, q := range queued {
		key := parkedKey{q.Sequence, q.ID}
		if e, known := before[key]; known {
			r.parked[key] = e
		} else {
			missing = append(missing, q.Sequence)
		}
	}
	for page := range slices.Chunk(missing, payloadsAtOnce) {
		rows, err := r.cfg.Inbox.BySequences(ctx, page)
		if err != nil {
			return err
		}
		for i := range rows {
			r.parked[parkedKey{rows[i].Sequence, rows[i].ID}] = r.decode(ctx, &rows[i])
		}
	}
	return nil
}

// decode reads p as its delivery does. An event without a time comes before all deadlines. The time at which
// it was parked says nothing: it may have waited on the broker, and each failure renews that time.
func (r *Reader) decode(ctx context.Context, p *inboxstore.Parked) parkedEvent {
	p.Message.SetContext(ctx)
	event.Attach(p.Message, r.cfg.Decoders[p.Topic])
	env, err := event.Of(p.Message)
	if err != nil {
		return parkedEvent{}
	}
	return parkedEvent{instance: r.cfg.InstanceOf(ctx, p.Topic, env), recorded: env.Time}
}
