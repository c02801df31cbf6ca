package bustest

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/transport/memory"
)

// order delivers the events of one run of [EveryOrder], step by step. The kit's broker accepts the
// messages, but has no subscribers. Each group has its own broker, and gets a message when the order
// publishes it there.
//
// The run follows its plan, and after that always takes the first possible step. It notes each other
// possible step as the plan of a later run.
type order struct {
	kit  *Kit
	plan []step

	// Only the goroutine that calls Settle uses these.
	taken      []step
	others     [][]step
	overlapped bool // either transaction may have won, so what follows cannot be repeated
	strayed    bool // a step of the plan was not possible
	deliveries deliveries

	overlap atomic.Pointer[overlap]

	mu      sync.Mutex
	log     []*logged
	brokers map[string]*memory.Transport // by group
}

// takeOver must be called before the kit has subscribers.
func (o *order) takeOver(k *Kit) {
	o.kit, o.brokers, k.order = k, make(map[string]*memory.Transport), o
	k.tb.Cleanup(func() {
		k.Stop()
		for _, broker := range o.allBrokers() {
			if err := broker.Close(); err != nil {
				k.tb.Errorf("bustest: close the transport: %v", err)
			}
		}
	})
}

func (o *order) String() string { return cmp.Or(describeSteps(o.taken), "  nothing was delivered") }

func (o *order) brokerOf(group string) *memory.Transport {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.brokers[group] == nil {
		o.brokers[group] = memory.New(o.kit.cfg.transport...)
	}
	return o.brokers[group]
}

func (o *order) allBrokers() []*memory.Transport {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Collect(maps.Values(o.brokers))
}

// held counts the messages that groups have got and not finished. o may be nil.
func (o *order) held() (n int) {
	if o == nil {
		return 0
	}
	for _, broker := range o.allBrokers() {
		n += broker.Held()
	}
	return n
}

// published keeps a message that the kit's broker has accepted. o may be nil.
func (o *order) published(topic string, msg *message.Message) {
	if o == nil {
		return
	}
	own := msg.Copy()
	own.Payload = bytes.Clone(msg.Payload)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.log = append(o.log, &logged{Entry: entryOf(topic, own), msg: own})
}

// deliverAll is Settle.
func (o *order) deliverAll() {
	o.kit.tb.Helper()
	o.await(nil)
	for {
		possible := o.possible()
		if o.planned(possible) < 0 {
			o.kit.wait(o.kit.left) // a retry may free its key, and record events
			if possible = o.possible(); possible == nil {
				return
			}
		}
		s := o.choose(possible)
		o.taken = append(o.taken, s)
		if s.second == nil {
			o.send(s.first)
		} else {
			o.sendBoth(s.first, s.second)
			o.await(s.second)
		}
		o.await(s.first)
	}
}

// planned returns the place of the step to take, or -1 if it is not possible.
func (o *order) planned(possible []step) int {
	n := len(o.taken)
	return slices.IndexFunc(possible, func(s step) bool { return n >= len(o.plan) || o.strayed || s.is(o.plan[n]) })
}

// choose returns the step to take. After the end of the plan it notes the other steps.
func (o *order) choose(possible []step) step {
	i := o.planned(possible)
	if i < 0 {
		i, o.strayed = 0, true
	}
	if len(o.taken) >= len(o.plan) && !o.overlapped {
		for _, other := range possible[1:] {
			o.others = append(o.others, append(slices.Clone(o.taken), other))
		}
	}
	return possible[i]
}

// await returns when the first attempt of d has ended, and all recorded events are published. It does
// not wait for retries, because they may need an event that is not delivered yet. d may be nil.
func (o *order) await(d *delivery) {
	o.kit.tb.Helper()
	o.kit.wait(func(deadline time.Time) string {
		if d != nil && !o.attempted(d) {
			return "no attempt has ended for " + d.String()
		}
		ctx, cancel := checkUntil(deadline)
		defer cancel()
		return o.kit.databases.left(ctx)
	})
}

// attempted also reports true if the broker has dropped the message as a duplicate.
func (o *order) attempted(d *delivery) bool {
	acks, nacks := o.kit.seen.results(d.place())
	return acks > d.acks || nacks > d.nacks || o.brokerOf(d.group).Held() == 0
}

// collect creates the deliveries of new messages and new groups.
func (o *order) collect() {
	o.kit.tb.Helper()
	o.mu.Lock()
	log := slices.Clone(o.log)
	o.mu.Unlock()
	o.kit.seen.mu.Lock()
	groups := maps.Clone(o.kit.seen.groups)
	o.kit.seen.mu.Unlock()
	o.deliveries.add(log, o.kit.Recorded().list, groups, o.kit.Bus().Describe().Subscriptions)
}

// possible returns the next steps. An ignored event has no effect, so it is the only choice.
func (o *order) possible() (steps []step) {
	o.kit.tb.Helper()
	o.collect()
	next := o.deliveries.next(o.kit.broker.Capabilities().Unordered, func(d *delivery) bool {
		acks, _ := o.kit.seen.results(d.place())
		return acks > d.acks || o.brokerOf(d.group).Held() == 0
	})
	for _, d := range next {
		if d.ignored {
			return []step{{first: d}}
		}
		steps = append(steps, step{first: d})
	}
	for _, first := range next {
		for _, second := range next {
			if first != second && o.kit.server != nil {
				steps = append(steps, step{first, second})
			}
		}
	}
	return steps
}

func (o *order) send(d *delivery) {
	o.kit.tb.Helper()
	d.sent = true
	d.acks, d.nacks = o.kit.seen.results(d.place())
	if err := o.brokerOf(d.group).Publisher().Publish(d.Topic, d.msg.Copy()); err != nil {
		o.kit.tb.Fatalf("bustest: deliver %s: %v", d, err)
	}
}
