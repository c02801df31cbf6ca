// Package movetest tests on a transport with partitions that the move of a partition is a stop of that
// partition: slow calls finish, and only their own partitions wait for them.
package movetest

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/partition"
	"github.com/seambus/seambus/transport"
)

// Partitions is the number of partitions that the topic of a test must have.
const Partitions = 6

// Connect returns the transport of one more process. It must have the default revoke_grace.
type Connect func() transport.Transport

// Test is one of the tests.
type Test func(t *testing.T, topic string, connect Connect)

// Each calls run with each test, in parallel.
func Each(t *testing.T, run func(t *testing.T, test Test)) {
	t.Helper()
	for name, test := range map[string]Test{"join": joinRepeatsNoCall, "stop": stopGivesEachPartitionAway} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run(t, test)
		})
	}
}

// joinRepeatsNoCall lets two processes join while the first has slow calls in half of the partitions. Four
// partitions move, so at least one of them is busy, and one is idle.
func joinRepeatsNoCall(t *testing.T, topic string, connect Connect) {
	t.Helper()
	g := newGroup(t, topic, connect)
	g.start("a")
	const busy = Partitions / 2
	for p := range busy {
		g.publish(job{keyIn(p, "slow"), slow}, job{keyIn(p, "slow"), "next"}, chore{keyIn(p, "chore")})
	}
	await.That(t, "all calls and plain handlers run", func() bool { return g.count(slow) == busy && g.count("chore") == busy })
	g.start("b")
	g.start("c")
	await.That(t, "the grace of a plain handler ends", func() bool { return g.count("chore cancelled") > 0 })
	probes := 0
	await.That(t, "an idle partition moves", func() bool {
		if g.count("probe") >= probes {
			for p := busy; p < Partitions; p++ {
				probes++
				g.publish(job{keyIn(p, fmt.Sprint("probe", probes)), "probe"})
			}
		}
		return g.count("probe in b")+g.count("probe in c") > 0
	})
	g.wantCalls(map[string]int{slow: busy, "cancelled": 0, "next": 0})
	for p := range busy {
		g.answer(keyIn(p, "slow"))
	}
	await.That(t, "the keys go on", func() bool { return g.count("next") >= busy })
	g.wantCalls(map[string]int{slow: busy, "cancelled": 0})
	if g.count("next in a") == busy {
		t.Error("no busy partition has moved")
	}
}

// stopGivesEachPartitionAway stops a process that has slow calls in two partitions, and an idle second group.
func stopGivesEachPartitionAway(t *testing.T, topic string, connect Connect) {
	t.Helper()
	g := newGroup(t, topic, connect)
	stop := g.start("a")
	const busy = 2
	for p := range busy {
		g.publish(job{keyIn(p, "slow"), slow})
	}
	await.That(t, "both calls run", func() bool { return g.count(slow) == busy })
	stop()
	g.start("b")
	for p := range Partitions {
		g.publish(job{keyIn(p, "other"), "other"})
	}
	await.That(t, "the idle group has moved", func() bool { return g.count("other read in b") >= Partitions })
	for p := range busy + 1 {
		want := Partitions - busy + p
		await.That(t, fmt.Sprint(want, " partitions have moved"), func() bool { return g.count("other in b") >= want })
		g.wantCalls(map[string]int{slow: busy, "cancelled": 0, "other": want})
		g.answer(keyIn(p, "slow"))
	}
}

// job has a handler with two steps.
type job struct{ Key, Kind string }

// slow is the kind of job whose first step waits for [group.answer].
const slow = "slow"

func (job) EventType() string      { return "job" }
func (j job) PartitionKey() string { return j.Key }

// chore has a plain handler. In the first process it waits until it is cancelled, or the test ends.
type chore struct{ Key string }

func (chore) EventType() string      { return "chore" }
func (c chore) PartitionKey() string { return c.Key }

// keyIn returns a key of partition p.
func keyIn(p int, name string) string {
	for n := 0; ; n++ {
		if key := fmt.Sprint(name, "-", n); partition.Of(key, Partitions) == p {
			return key
		}
	}
}

// group is the processes of a test. They have no inbox, so each repeated delivery is a repeated call.
type group struct {
	t       *testing.T
	topic   *event.Topic
	connect Connect
	newest  *bus.Bus

	mu      sync.Mutex
	counts  map[string]int
	answers map[string]chan struct{} // by key
}

func newGroup(t *testing.T, topic string, connect Connect) *group {
	t.Helper()
	return &group{t: t, topic: event.NewTopic(topic, job{}, chore{}), connect: connect, counts: map[string]int{}, answers: map[string]chan struct{}{}}
}

// start returns when the process has subscribed. stop begins its stop.
func (g *group) start(name string) (stop func()) {
	g.t.Helper()
	b, err := bus.New(g.connect(), bus.WithDrainTimeout(time.Hour), bus.WithTimeout(time.Hour), bus.WithLogger(slog.New(slog.DiscardHandler)))
	if err != nil {
		g.t.Fatal(err)
	}
	call := func(ctx context.Context, j job) (struct{}, error) {
		g.note(j.Kind, j.Kind+" in "+name)
		if j.Kind != slow {
			return struct{}{}, nil
		}
		return struct{}{}, g.wait(ctx, j.Key, "cancelled")
	}
	plain := func(ctx context.Context, c chore) error {
		if name != "a" {
			return nil
		}
		g.note("chore")
		return g.wait(ctx, c.Key, "chore cancelled")
	}
	bus.Subscribe(b, g.topic, g.topic.Name()+"-workers", bus.Call(call, nil), bus.On(plain))
	bus.Subscribe(b, g.topic, g.topic.Name()+"-readers", bus.On(func(_ context.Context, j job) error {
		g.note(j.Kind + " read in " + name)
		return nil
	}), bus.On(func(context.Context, chore) error { return nil }))
	ctx, stop := context.WithCancel(g.t.Context())
	ended := make(chan error, 1)
	go func() { ended <- b.Run(await.RarePolls(ctx)) }()
	g.t.Cleanup(func() {
		if err := <-ended; err != nil {
			g.t.Errorf("process %s: %v", name, err)
		}
	})
	await.Receive(g.t, "process "+name+" is ready", b.Ready())
	g.newest = b
	return stop
}

func (g *group) wait(ctx context.Context, key, cancelled string) error {
	select {
	case <-g.answerFor(key):
	case <-g.t.Context().Done():
	case <-ctx.Done():
		g.note(cancelled)
	}
	return ctx.Err()
}

func (g *group) answerFor(key string) chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.answers[key] == nil {
		g.answers[key] = make(chan struct{})
	}
	return g.answers[key]
}

func (g *group) answer(key string) { close(g.answerFor(key)) }

func (g *group) publish(events ...event.Event) {
	g.t.Helper()
	for _, e := range events {
		if err := g.newest.Publish(g.t.Context(), g.topic, e); err != nil {
			g.t.Fatal(err)
		}
	}
}

func (g *group) note(facts ...string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, fact := range facts {
		g.counts[fact]++
	}
}

func (g *group) count(fact string) int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.counts[fact]
}

func (g *group) wantCalls(want map[string]int) {
	g.t.Helper()
	for fact, n := range want {
		if got := g.count(fact); got != n {
			g.t.Fatalf("%d calls are %q, want %d", got, fact, n)
		}
	}
}
