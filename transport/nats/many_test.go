//go:build unix

package nats

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
)

// distant returns s with a proxy that gives each round trip this length.
func distant(t *testing.T, s *Settings, roundTrip time.Duration) (*Settings, *dialecttest.Proxy) {
	proxy := dialecttest.NewProxy(t, s.Servers[0])
	proxy.Delay(roundTrip, roundTrip)
	far := *s
	far.Servers = []string{proxy.Address()}
	return &far, proxy
}

// crowd is a group whose members each have a connection of their own.
type crowd struct {
	t       *testing.T
	tr      *natsTransport
	members []transport.Subscriber
	running sync.WaitGroup
	sent    int

	mu      sync.Mutex
	calls   int
	next    [crowdKeys]int // how many events of each key were handled
	workers map[int]bool   // the members that have handled an event
}

const crowdKeys = 500

// start starts a member for each of the settings, all at once.
func (c *crowd) start(all []*Settings) {
	c.workers = make(map[int]bool)
	c.members = make([]transport.Subscriber, len(all))
	c.atOnce(func(i int) error {
		tr, err := all[i].Open(c.t.Context(), transport.Needs{})
		if err != nil {
			return err
		}
		c.t.Cleanup(func() { tr.Close() })
		if c.members[i], err = tr.Subscriber(transport.SubscriberConfig{Group: "billing"}); err != nil {
			return err
		}
		messages, err := c.members[i].Subscribe(context.Background(), "orders")
		if err == nil {
			c.running.Go(func() { c.handle(i, messages) })
		}
		return err
	})
}

func (c *crowd) atOnce(step func(member int) error) {
	c.t.Helper()
	errs := make([]error, len(c.members))
	var steps sync.WaitGroup
	for i := range c.members {
		steps.Go(func() { errs[i] = step(i) })
	}
	steps.Wait()
	must(c.t, errors.Join(errs...))
}

func (c *crowd) handle(member int, messages <-chan *message.Message) {
	for msg := range messages {
		n, _ := strconv.Atoi(msg.UUID)
		c.mu.Lock()
		c.calls++
		c.workers[member] = true
		if want := c.next[n%crowdKeys]; n/crowdKeys != want {
			c.t.Errorf("got event %d of key %d, want %d", n/crowdKeys, n%crowdKeys, want)
		}
		c.next[n%crowdKeys]++
		c.mu.Unlock()
		msg.Ack()
	}
}

// publish sends one event of each key.
func (c *crowd) publish() {
	msgs := make([]*message.Message, crowdKeys)
	for key := range msgs {
		msgs[key] = keyed(fmt.Sprint(key), fmt.Sprint(c.sent))
		c.sent++
	}
	must(c.t, c.tr.Publisher().Publish("orders", msgs...))
}

func (c *crowd) awaitAll() (workers int) {
	await.That(c.t, "all events", func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		workers = len(c.workers)
		return c.calls >= c.sent
	})
	return workers
}

func (c *crowd) awaitGroup(what string, fact func(*group) bool) (g *group) {
	e := c.tr.entry("orders", "billing")
	await.That(c.t, what, func() bool {
		var err error
		g, err = e.load(c.t.Context(), nil)
		return err == nil && fact(g)
	})
	return g
}

func (g *group) balanced(members int) bool {
	owned := make(map[string]int)
	for _, p := range g.Partitions {
		owned[p.Owner]++
	}
	for member := range g.Members {
		if owned[member] != g.share(member) {
			return false
		}
	}
	return len(g.Members) == members
}

// It does not run in parallel, because the members have five seconds to leave. They share one process, and
// with the race detector the stop of fifty costs two seconds of a processor. So only make soak has fifty.
func TestManyNearMembersAndADistantOneStartWorkAndStopTogether(t *testing.T) {
	s := newServer(t, "").settings()
	s.Create.Partitions = maxPartitions
	near, _ := distant(t, s, 10*time.Millisecond)
	far, _ := distant(t, s, 100*time.Millisecond)
	all := append(slices.Repeat([]*Settings{near}, testlevel.Size(10, 10, 50)), far)
	c := &crowd{t: t, tr: open(t, s)}
	t.Cleanup(c.running.Wait)

	c.start(all)
	c.publish() // while the partitions move
	g := c.awaitGroup("a share for each member", func(g *group) bool { return g.balanced(len(all)) })
	c.publish()
	if workers := c.awaitAll(); workers != len(all) {
		t.Errorf("%d members have handled events, want %d", workers, len(all))
	}
	for range 2 {
		last := g
		g = c.awaitGroup("a new lease for each member", func(g *group) bool {
			for member, until := range last.Members {
				if !g.Members[member].After(until) {
					return false
				}
			}
			return true
		})
	}

	c.publish()
	c.awaitAll()
	c.atOnce(func(i int) error { return c.members[i].Drain(t.Context()) })

	c.start([]*Settings{s}) // on a slow machine, its write applies the last notes
	if state, err := c.tr.Inspect(t.Context(), "orders", "billing"); err != nil || state.Lag != 0 || state.Members != 1 {
		t.Errorf("got %+v, %v after the stop, want no lag and only the new member", state, err)
	}
}

// keepWriting writes the group often and applies no notes, so each write of a distant member conflicts.
func keepWriting(t *testing.T, tr *natsTransport) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var writing sync.WaitGroup
	writing.Go(func() {
		for ctx.Err() == nil && changeGroup(tr, "orders", "billing", func(*group) {}) == nil {
			await.Work(20 * time.Millisecond)
		}
	})
	t.Cleanup(writing.Wait)
	return func() {
		cancel()
		writing.Wait()
	}
}

func TestConflictsDoNotEndAStart(t *testing.T) {
	t.Parallel()
	s := newServer(t, "").settings()
	tr := open(t, s)
	subscribe(t, tr).Close()
	stop := keepWriting(t, tr)
	far, _ := distant(t, s, 140*time.Millisecond)
	b := subscribe(t, open(t, far))
	stop()
	publish(t, tr, "a1")
	b.next("a1").Ack()
}

func TestConflictsDoNotFailAStop(t *testing.T) {
	t.Parallel()
	s := newServer(t, "").settings()
	tr := open(t, s)
	far, proxy := distant(t, s, 0)
	b := subscribe(t, open(t, far))
	publish(t, tr, "a1")
	msg := b.next("a1")
	proxy.Delay(140*time.Millisecond, 140*time.Millisecond)
	stop := keepWriting(t, tr)
	msg.Ack()
	must(t, b.Drain(t.Context()))
	stop()
	publish(t, tr, "a2")
	subscribe(t, tr).next("a2")
}

func TestLeaveThatTimesOutDoesNotFailTheDrain(t *testing.T) {
	t.Parallel()
	s, proxy := distant(t, newServer(t, "").settings(), 0)
	b := subscribe(t, open(t, s))
	proxy.Silence()
	must(t, b.Drain(t.Context()))
}
