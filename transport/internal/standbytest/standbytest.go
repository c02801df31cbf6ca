// Package standbytest tests what a transport does while its process is on standby. It is not part of the
// conformance suite, because a transport of another module need not support the standby.
package standbytest

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/flow/standby"
	"github.com/seambus/seambus/internal/flow/stopping"
	"github.com/seambus/seambus/internal/flow/subscribing"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
)

const (
	// Group is the name of the group.
	Group = "g"

	handOverAfter = 500 * time.Millisecond
	keys, perKey  = 24, 3
)

// Broker is a topic without messages on a broker.
type Broker struct {
	Topic string
	// Open returns the transport of another process.
	Open func() transport.Transport
	// Divided reports whether both members have their share. It may be nil.
	Divided func() bool
	// Marked reports whether the broker shows a member on standby. It is nil on a queue whose members cannot
	// see each other.
	Marked func() bool
}

// OthersTakeOver checks that a member on standby gives its messages to one that works, and later works again.
// The member is sick twice.
func OthersTakeOver(t *testing.T, b Broker) {
	t.Helper()
	g := newGroup(t, b)
	sick := g.join(handOverAfter)
	for range 2 {
		healthy := g.join(handOverAfter)
		g.awaitShares()
		healthy.cure()
		sick.fallSick()
		g.publishUntil("the sick member has a message", func() bool { return sick.count().held > 0 })

		began := time.Now()
		sick.signal.Set(true)
		g.publish()
		g.awaitAll()
		await.NotEarly(t, "the handover", began, sick.count().recalledAt, handOverAfter)
		if got := sick.count(); got.handled > 0 {
			t.Errorf("the sick member has handled %d messages", got.handled)
		}

		sick.cure()
		if err := healthy.sub.Drain(t.Context()); err != nil {
			t.Fatal(err)
		}
		_ = healthy.sub.Close() // the drain has reported the errors
		g.publishUntil("the cured member handles a message", func() bool { return sick.count().handled > 0 })
		g.awaitAll()
	}
}

// NothingMoves checks that a member keeps its messages if all others are on standby too. On a queue whose
// members cannot see each other, it returns each message once.
func NothingMoves(t *testing.T, b Broker) {
	t.Helper()
	g := newGroup(t, b)
	late, early := g.join(handOverAfter), g.join(time.Hour)
	g.awaitShares()
	g.publishUntil("a member has a message", func() bool { return late.count().held > 0 })
	early.signal.Set(true)
	if b.Marked != nil {
		await.That(t, "the broker shows the standby", b.Marked)
	}

	late.signal.Set(true)
	await.Work(10 * handOverAfter)
	if got := late.count(); b.Marked != nil && !got.recalledAt.IsZero() {
		t.Error("a member has handed its messages over, although no other member works")
	}
	late.cure()
	early.cure()
	g.awaitAll()
	most := 1
	if b.Marked == nil {
		most = 3 // a receive that was running may get a returned message once more
	}
	if got := max(late.count().deliveries, early.count().deliveries); got > most {
		t.Errorf("a message was delivered %d times, want at most %d", got, most)
	}
}

// CallsStay checks that a member of a queue keeps a message whose first step has begun for ten minutes, and
// returns the others. It needs virtual time.
func CallsStay(t *testing.T, b Broker) {
	t.Helper()
	tr, signal := b.Open(), standby.NewSignal(standby.HandOverAfter)
	sub, err := tr.Subscriber(transport.SubscriberConfig{Group: Group, Concurrency: 4})
	if err != nil {
		t.Fatal(err)
	}
	defer sub.Close() //nolint:errcheck // the test has checked the messages
	msgs, err := sub.Subscribe(subscribing.With(context.Background(), subscribing.Options{Standby: signal}), b.Topic)
	if err != nil {
		t.Fatal(err)
	}
	var recalled []context.Context
	for _, step := range []stopping.FirstStep{stopping.NotCalled, stopping.Calling, stopping.Called} {
		if err := tr.Publisher().Publish(b.Topic, message.NewMessage(event.NewID(), []byte("1"))); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(await.Receive(t, "a message", msgs).Context())
		defer cancel()
		stopping.OnRecall(ctx, recall{cancel})
		stopping.NoteFirstStep(ctx, step)
		recalled = append(recalled, ctx)
	}
	want := func(after time.Duration, n int) {
		t.Helper()
		await.Virtual(after)
		for step, ctx := range recalled {
			if got := ctx.Err() != nil; got != (step < n) {
				t.Errorf("after %v more, the message in step %d is recalled: %t", after, step, got)
			}
		}
	}
	for range 2 {
		signal.Set(true)
		want(28*time.Second, 1)
		want(9*time.Minute+29*time.Second, 1)
		signal.Set(false)
		want(time.Minute, 1)
	}
	signal.Set(true)
	want(10*time.Minute+2*time.Second, 3)
}

// group publishes numbered messages, and checks the order in which its members handle them.
type group struct {
	Broker

	t         *testing.T
	publisher message.Publisher
	published int // for each key

	mu      sync.Mutex
	handled map[string]int // the highest number of each key
}

func newGroup(t *testing.T, b Broker) *group {
	t.Helper()
	return &group{Broker: b, t: t, publisher: b.Open().Publisher(), handled: make(map[string]int)}
}

func (g *group) awaitShares() {
	if g.Divided != nil {
		await.That(g.t, "both members have their share", g.Divided)
	}
}

func (g *group) publish() {
	g.t.Helper()
	var msgs []*message.Message
	for range perKey {
		g.published++
		for k := range keys {
			msg := message.NewMessage(event.NewID(), fmt.Append(nil, g.published))
			msg.Metadata.Set(event.MetaPartitionKey, fmt.Sprint("key-", k))
			msgs = append(msgs, msg)
		}
	}
	if err := g.publisher.Publish(g.Topic, msgs...); err != nil {
		g.t.Fatal(err)
	}
}

// publishUntil publishes again whenever all messages were handled without the fact.
func (g *group) publishUntil(what string, fact func() bool) {
	g.t.Helper()
	await.That(g.t, what, func() bool {
		if g.allHandled() {
			g.publish()
		}
		return fact()
	})
}

func (g *group) allHandled() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	sum := 0
	for _, n := range g.handled {
		sum += n
	}
	return sum == keys*g.published
}

func (g *group) awaitAll() {
	g.t.Helper()
	await.That(g.t, "all messages are handled", g.allHandled)
}

func (g *group) handle(msg *message.Message) {
	g.mu.Lock()
	defer g.mu.Unlock()
	key, number := transport.Key(msg), 0
	if _, err := fmt.Sscan(string(msg.Payload), &number); err != nil || number > g.handled[key]+1 {
		g.t.Errorf("%s: message %q came after message %d", key, msg.Payload, g.handled[key])
	}
	g.handled[key] = max(g.handled[key], number)
}

// member holds each message until it is cured or the message is recalled, as a bus does without its database.
type member struct {
	sub     transport.Subscriber
	signal  *standby.Signal
	illness atomic.Pointer[illness] // the latest one
}

// illness has the counts of the messages that have arrived since it began.
type illness struct {
	cured chan struct{}

	mu     sync.Mutex
	counts counts
}

type counts struct {
	held, handled int
	deliveries    int       // the highest count of a message
	recalledAt    time.Time // of the first recall during the standby
}

func (g *group) join(handOverAfter time.Duration) *member {
	g.t.Helper()
	sub, err := g.Open().Subscriber(transport.SubscriberConfig{Group: Group, Concurrency: 4})
	if err != nil {
		g.t.Fatal(err)
	}
	m := &member{sub: sub, signal: standby.NewSignal(handOverAfter)}
	m.fallSick()
	msgs, err := sub.Subscribe(subscribing.With(context.Background(), subscribing.Options{Standby: m.signal}), g.Topic)
	if err != nil {
		g.t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() {
		for msg := range msgs {
			running.Go(func() { m.deliver(g, msg) })
		}
	})
	g.t.Cleanup(func() {
		_ = sub.Close() // the test has checked the messages
		running.Wait()
	})
	return m
}

type recall struct{ cancel context.CancelFunc }

func (r recall) Recall() stopping.Call {
	r.cancel()
	return stopping.Call{}
}

func (m *member) deliver(g *group, msg *message.Message) {
	ctx, cancel := context.WithCancel(msg.Context())
	defer cancel()
	stopping.OnRecall(ctx, recall{cancel})
	d, _ := transport.FromContext(ctx)
	ill := m.illness.Load()
	ill.note(func(c *counts) { c.held, c.deliveries = c.held+1, max(c.deliveries, d.Deliveries) })
	select {
	case <-ill.cured:
		g.handle(msg)
		ill.note(func(c *counts) { c.handled++ })
		msg.Ack()
	case <-ctx.Done():
		ill.note(func(c *counts) {
			if c.recalledAt.IsZero() && m.signal.On() {
				c.recalledAt = time.Now()
			}
		})
		msg.Nack()
	}
}

// fallSick must not be called while the member holds a message.
func (m *member) fallSick() { m.illness.Store(&illness{cured: make(chan struct{})}) }

func (m *member) cure() {
	close(m.illness.Load().cured)
	m.signal.Set(false)
}

func (m *member) count() (now counts) {
	m.illness.Load().note(func(c *counts) { now = *c })
	return now
}

func (i *illness) note(change func(*counts)) {
	i.mu.Lock()
	defer i.mu.Unlock()
	change(&i.counts)
}
