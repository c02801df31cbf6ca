package bustest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/crash"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport"
)

// journal records everything that the kit has observed.
type journal struct {
	mu       sync.Mutex
	sent     []Entry
	handled  []Entry
	skipped  []Entry
	failed   []Entry
	groups   map[string][]string      // by topic
	hands    map[place]int            // number of deliveries that are not settled
	settling map[place]chan struct{}  // by key, without the id: closed when the last delivery is settled
	acked    []place                  // in order
	nacked   []place                  // in order
	passes   map[Point]int            // how often each point was passed
	open     map[context.Context]bool // contexts of handler calls whose transaction is open
	final    map[*consume.State]bool  // attempts that have committed, and have not returned yet
	effects  map[effect]int           // number of times each effect was committed
	retrying map[place]bool           // by key, without the id: it is parked because of a retry
}

func newJournal() journal {
	return journal{
		groups: make(map[string][]string), hands: make(map[place]int), settling: make(map[place]chan struct{}),
		passes: make(map[Point]int), open: make(map[context.Context]bool), effects: make(map[effect]int),
		retrying: make(map[place]bool), final: make(map[*consume.State]bool),
	}
}

// effect is a handled event whose inbox transaction was committed.
type effect struct{ topic, group, typ, key, source, id, correlation string }

// pass records that a process has reached a point.
func (j *journal) pass(ctx context.Context, p crash.Point) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.passes[Point(p)]++
	if p == crash.Handled {
		j.open[ctx] = true
	}
}

// committed records the effect of a handler call whose inbox transaction was committed. The inbox
// also commits a transaction for a stale event. That is not an effect, because no handler was called.
func (j *journal) committed(ctx context.Context) {
	j.mu.Lock()
	called := j.open[ctx]
	delete(j.open, ctx)
	j.mu.Unlock()
	if called {
		j.tookEffect(ctx)
	}
}

// tookEffect records the effect of the event that ctx belongs to.
func (j *journal) tookEffect(ctx context.Context) {
	j.mu.Lock()
	defer j.mu.Unlock()
	d, ok := transport.FromContext(ctx)
	env, known := event.FromContext(ctx)
	if ok && known {
		e := effect{d.Topic, d.Group, env.Type, env.PartitionKey, env.Source, env.ID, env.CorrelationID}
		j.effects[e]++
	}
}

func (j *journal) subscribed(topic, group string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if !slices.Contains(j.groups[topic], group) {
		j.groups[topic] = append(j.groups[topic], group)
	}
}

func (j *journal) published(topic string, msg *message.Message) {
	e := entryOf(topic, msg)
	j.mu.Lock()
	defer j.mu.Unlock()
	j.sent = append(j.sent, e)
}

// delivered records a delivery. When the message is settled, it records the result and calls moved.
// It first waits until the result of the key's previous delivery is recorded, so that the journal
// has the results in the right order.
func (j *journal) delivered(at place, msg *message.Message, moved func()) {
	lane, end := at, make(chan struct{})
	lane.id = ""
	j.mu.Lock()
	before := j.settling[lane]
	j.hands[at]++
	if at.key != "" {
		j.settling[lane] = end
	}
	j.mu.Unlock()
	if before != nil {
		<-before
	}
	ctx := msg.Context()
	go func() {
		select {
		case <-msg.Acked():
		case <-msg.Nacked():
		case <-ctx.Done():
		}
		select {
		case <-msg.Acked():
			j.settled(at, true)
		default:
			j.settled(at, false)
		}
		close(end)
		moved()
	}()
}

func (j *journal) settled(at place, acked bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if acked {
		j.acked = append(j.acked, at)
	} else {
		j.nacked = append(j.nacked, at)
	}
	if j.hands[at]--; j.hands[at] == 0 {
		delete(j.hands, at)
	}
}

// unsettled describes the deliveries whose results are not recorded yet. It is empty if there are none.
func (j *journal) unsettled() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	if len(j.hands) == 0 {
		return ""
	}
	return fmt.Sprintf("%d deliveries have no result yet", len(j.hands))
}

// results counts the settled deliveries of a message to a group. It ignores the key of at.
func (j *journal) results(at place) (acks, nacks int) {
	count := func(all []place) (n int) {
		for _, p := range all {
			if p.key = at.key; p == at {
				n++
			}
		}
		return n
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	return count(j.acked), count(j.nacked)
}

// inFlight returns the deliveries of a key that are not settled.
func (j *journal) inFlight(key string) (all []place) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for at := range j.hands {
		if at.key == key {
			all = append(all, at)
		}
	}
	return all
}

// watchAttempt runs outside the inbox's transaction. It records the result of the attempt.
func (k *Kit) watchAttempt(next message.HandlerFunc) message.HandlerFunc {
	return func(msg *message.Message) ([]*message.Message, error) {
		consume.Of(msg).Observe = k.watchCall
		outer := msg.Context()
		out, err := next(msg)
		msg.SetContext(outer)
		k.seen.attempted(msg, err)
		k.moved()
		return out, err
	}
}

// watchCall surrounds a handler call. If the test has called [Kit.FailAttempt] for one of its events,
// watchCall returns the test's error instead of nil.
func (k *Kit) watchCall(ctx context.Context, msgs []*message.Message, call func() error) error {
	defer k.processes.calling()()
	if consume.InFirstStep(ctx) { // faults and orders belong to the step that commits
		return call()
	}
	_, single := event.FromContext(ctx)
	faults := make(event.BatchError)
	for i, msg := range msgs {
		if fault := k.faults.next(&k.faults.attempt); fault != nil {
			faults[i] = fault
		}
		consume.AfterCommit(ctx, func() {
			k.seen.markFinal(msg)
			if !single { // the context at the commit does not name the events of a batch
				k.seen.tookEffect(msg.Context())
			}
		})
	}
	err := call()
	if err == nil {
		k.order.beforeCommit(ctx, msgs)
	}
	switch {
	case err != nil || len(faults) == 0:
		return err
	case len(msgs) == 1:
		return faults[0]
	default:
		return faults
	}
}

// markFinal notes that the handler's transaction for msg has committed.
func (j *journal) markFinal(msg *message.Message) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.final[consume.Of(msg)] = consume.Of(msg).Outcome == consume.Handled // a middleware may have dropped the event
}

// takeFinal reports whether the attempt for msg has committed a handler's call, and forgets it.
func (j *journal) takeFinal(msg *message.Message) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	defer delete(j.final, consume.Of(msg))
	return j.final[consume.Of(msg)]
}

// attempted records the result of an attempt. It ignores attempts that a crash has interrupted before
// their commit.
func (j *journal) attempted(msg *message.Message, err error) {
	ctx, outcome := msg.Context(), consume.Of(msg).Outcome
	if j.takeFinal(msg) && (ctx.Err() != nil || errors.Is(err, errDied) || err == nil) {
		outcome, err = consume.Handled, nil
	}
	if err != nil && ctx.Err() != nil {
		if cause := context.Cause(ctx); !errors.Is(cause, transport.ErrLeaseLost) {
			return
		} else if !errors.Is(err, cause) {
			err = fmt.Errorf("%w: %w", cause, err)
		}
	}
	if errors.Is(err, errDied) {
		return
	}
	d, ok := transport.FromContext(ctx)
	if !ok {
		return
	}
	e := entryOf(d.Topic, msg)
	e.Group, e.Attempt, e.Err = d.Group, middleware.Attempt(ctx), err
	if env, err := event.Of(msg); err == nil {
		e.ID, e.Type, e.Key = env.ID, env.Type, env.PartitionKey
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if p := &consume.Of(msg).Parked; p.Sequence != 0 {
		j.replayed(e, p)
	}
	switch {
	case err != nil:
		j.failed = append(j.failed, e)
	case outcome == consume.Handled:
		j.handled = append(j.handled, e)
	default:
		e.Outcome = outcome
		j.skipped = append(j.skipped, e)
	}
}

// entryOf describes a message. If the message has no event id, the entry has the message's UUID.
func entryOf(topic string, msg *message.Message) Entry {
	e := Entry{
		Topic: topic, ID: msg.UUID, Type: msg.Metadata[header.Type], Key: transport.Key(msg), At: time.Now(),
		Data: append([]byte(nil), msg.Payload...), metadata: msg.Metadata,
	}
	if id := msg.Metadata[event.MetaID]; id != "" {
		e.ID = id
	}
	return e
}
