// Package backlogtest checks that a transport with partitions keeps to the budget of
// [bus.WithReadAhead], and that no event waits because of it.
package backlogtest

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/flow/readahead"
	"github.com/seambus/seambus/internal/flow/subscribing"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport"
)

// Open returns a new topic and its transport, which it closes at the end of the test. If maxWaiting
// is zero, the transport has its default.
type Open func(t *testing.T, partitions, maxWaiting int) (topic string, tr transport.Transport)

// Run runs all cases.
func Run(t *testing.T, open Open) {
	t.Helper()
	testlevel.Long(t)
	for name, run := range map[string]func(*testing.T, Open){
		"a slow group keeps to its share":             slowGroup,
		"a failing group keeps to its share":          failingGroup,
		"a paused group does not stop another one":    pausedGroup,
		"an event may be larger than the budget":      largerThanBudget,
		"other keys pass 2,000 small events":          smallEventsPass,
		"max_waiting replaces the budget":             maxWaitingIsSet,
		"batches fill":                                batchesFill,
		"a failing key of large events goes to inbox": failingKey,
		"a delivery says if its partition is full":    deliverySaysFull,
		"a subscription that ends gives up its share": shareComesBack,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run(t, open)
		})
	}
}

const (
	hot = "hot"
	// otherKeys is so high that one of them shares the partition of the hot key.
	otherKeys = 8
)

type scanned struct {
	Key, Text string
	Behind    int64 // how many events of the hot key were published before it
}

func (scanned) EventType() string      { return "document.scanned" }
func (e scanned) PartitionKey() string { return e.Key }

// scene is a bus with one topic.
type scene struct {
	t     *testing.T
	topic *event.Topic
	bus   *bus.Bus
	hot   int64 // published events of the hot key
	all   int64
}

func newScene(t *testing.T, open Open, partitions, maxWaiting int, opts ...bus.Option) *scene {
	t.Helper()
	topic, tr := open(t, partitions, maxWaiting)
	b, err := bus.New(tr, append(opts, bus.WithTimeout(time.Hour), bus.WithDrainTimeout(0))...)
	must(t, err)
	return &scene{t: t, topic: event.NewTopic(topic, scanned{}), bus: b}
}

// group returns a name that no other test uses on a shared broker.
func (s *scene) group(name string) string { return s.topic.Name() + "-" + name }

// handle adds a group, and returns the number of events that it has handled. fn may be nil.
func (s *scene) handle(name string, fn func(context.Context, scanned) error) *atomic.Int64 {
	handled := new(atomic.Int64)
	bus.Handle(s.bus, s.topic, s.group(name), func(ctx context.Context, e scanned) (err error) {
		if fn != nil {
			err = fn(ctx, e)
		}
		if err == nil {
			handled.Add(1)
		}
		return err
	})
	return handled
}

func (s *scene) run() {
	ended := make(chan error, 1)
	go func() { ended <- s.bus.Run(await.RarePolls(s.t.Context())) }()
	select {
	case <-s.bus.Ready():
		s.t.Cleanup(func() {
			if err := <-ended; err != nil {
				s.t.Log(err) // it may have cancelled handlers
			}
		})
	case err := <-ended:
		s.t.Fatalf("the bus has ended: %v", err)
	}
}

// publish publishes events of the hot key, and then a small one for each of some other keys.
func (s *scene) publish(hotEvents, bytes, others int) {
	var events []event.Event
	for range hotEvents {
		events = append(events, scanned{Key: hot, Text: strings.Repeat("x", bytes)})
	}
	s.hot += int64(hotEvents)
	for i := range others {
		events = append(events, scanned{Key: strconv.Itoa(i), Behind: s.hot})
	}
	s.all += int64(len(events))
	for some := range slices.Chunk(events, 500) {
		must(s.t, s.bus.Publish(s.t.Context(), s.topic, some...))
	}
}

func (s *scene) await(what string, count *atomic.Int64, want int64) {
	s.t.Helper()
	if !await.Until(func() bool { return count.Load() >= want }) {
		s.t.Fatalf("%s: %d of %d events are handled", what, count.Load(), want)
	}
}

// gate holds up the events of the hot key. It is closed at first.
type gate struct {
	fails  bool // instead of waiting
	limit  atomic.Int64
	passed atomic.Int64
}

var errClosed = errors.New("the archive is closed")

func (g *gate) handle(ctx context.Context, e scanned) error {
	if e.Key != hot {
		return nil
	}
	for g.passed.Load() >= g.limit.Load() {
		if g.fails || ctx.Err() != nil {
			return errClosed
		}
		await.Work(5 * time.Millisecond)
	}
	g.passed.Add(1)
	return nil
}

func slowGroup(t *testing.T, open Open) {
	t.Helper()
	stuckGroup(t, open, false)
}

func failingGroup(t *testing.T, open Open) {
	t.Helper()
	stuckGroup(t, open, true)
}

// stuckGroup measures how far other keys pass the hot one. The process holds all events between them.
func stuckGroup(t *testing.T, open Open, fails bool) {
	t.Helper()
	const budget, size, events = 1 << 20, 20_000, 200
	const most = 2 * budget / size // a broker sends at least one batch, of up to 1 MiB
	retry := middleware.RetryPolicy{MaxAttempts: 1_000_000, InitialDelay: 20 * time.Millisecond, MaxDelay: 20 * time.Millisecond}
	s := newScene(t, open, 2, 0, bus.WithReadAhead(budget), bus.WithConcurrency(4), bus.WithRetry(retry), bus.WithOutageWait(0))
	g := &gate{fails: fails}
	var mu sync.Mutex
	ahead := make(map[string]int64)
	stuck := s.handle("stuck", func(ctx context.Context, e scanned) error {
		if e.Key != hot {
			mu.Lock()
			defer mu.Unlock()
			ahead[e.Key] = max(ahead[e.Key], e.Behind-g.passed.Load())
		}
		return g.handle(ctx, e)
	})
	healthy := s.handle("healthy", nil)
	s.run()
	for range 2 {
		for range events / 20 {
			s.publish(20, size, otherKeys)
		}
		s.await("the healthy group", healthy, s.all)
		g.limit.Store(s.hot)
		s.await("the group that was stuck", stuck, s.all)
	}
	least := int64(events)
	for _, n := range ahead {
		least = min(least, n)
	}
	if least > most {
		t.Errorf("the process has held %d events of %d bytes, want at most %d", least, size, most)
	}
}

func pausedGroup(t *testing.T, open Open) {
	t.Helper()
	s := newScene(t, open, 2, 0, bus.WithReadAhead(100_000), bus.WithConcurrency(4))
	paused, healthy := s.handle("paused", nil), s.handle("healthy", nil)
	s.run()
	for range 2 {
		must(t, s.bus.Pause(s.topic, s.group("paused")))
		s.publish(30, 20_000, otherKeys)
		s.await("the healthy group", healthy, s.all)
		must(t, s.bus.Resume(s.topic, s.group("paused")))
		s.await("the group that was paused", paused, s.all)
	}
}

func largerThanBudget(t *testing.T, open Open) {
	t.Helper()
	s := newScene(t, open, 16, 0, bus.WithReadAhead(1), bus.WithConcurrency(1))
	first, second := s.handle("first", nil), s.handle("second", nil)
	s.run()
	for range 2 {
		s.publish(3, 500_000, otherKeys)
		s.await("the first group", first, s.all)
		s.await("the second group", second, s.all)
	}
}

func smallEventsPass(t *testing.T, open Open) {
	t.Helper()
	const others = 64 // for 16 partitions
	s := newScene(t, open, 16, 0)
	g := new(gate)
	handled := s.handle("index", g.handle)
	s.publish(1980, 500, others)
	s.run()
	s.await("keys behind a backlog", handled, others)
	g.limit.Store(s.hot)
	s.await("all keys", handled, s.all)
	s.publish(980, 500, others) // above half of max_waiting, sql may wait with its next read
	s.await("keys behind new events", handled, s.all-980)
}

func maxWaitingIsSet(t *testing.T, open Open) {
	t.Helper()
	const events = 200
	s := newScene(t, open, 2, 500, bus.WithReadAhead(1), bus.WithConcurrency(4))
	g := new(gate)
	handled := s.handle("index", g.handle)
	s.run()
	for range 2 {
		s.publish(events, 1000, otherKeys)
		s.await("other keys", handled, s.all-events)
		g.limit.Store(s.hot)
		s.await("all keys", handled, s.all)
	}
}

// batchesFill has batches that begin only when they are full.
func batchesFill(t *testing.T, open Open) {
	t.Helper()
	const size = 50
	s := newScene(t, open, 16, 0, bus.WithReadAhead(1), bus.WithConcurrency(1), bus.WithBatchSize(size), bus.WithBatchWait(time.Hour))
	var handled atomic.Int64
	for _, name := range []string{"first", "second"} {
		bus.HandleBatch(s.bus, s.topic, s.group(name), func(_ context.Context, events []scanned) error {
			if len(events) != size {
				t.Errorf("a batch has %d events, want %d", len(events), size)
			}
			handled.Add(int64(len(events)))
			return nil
		})
	}
	s.run()
	for range 2 {
		s.publish(0, 0, 4*size)
		s.await("two groups", &handled, 2*s.all)
	}
}

func failingKey(t *testing.T, open Open) {
	t.Helper()
	s := newScene(t, open, 2, 0, bus.WithReadAhead(100_000), bus.WithConcurrency(4), bus.WithInbox(newInbox(t)))
	handled := s.handle("index", (&gate{fails: true}).handle)
	s.run()
	for range 2 {
		s.publish(60, 20_000, otherKeys)
		s.await("other keys", handled, s.all-s.hot)
	}
}

func deliverySaysFull(t *testing.T, open Open) {
	t.Helper()
	retry := middleware.RetryPolicy{MaxAttempts: 1_000_000, InitialDelay: 20 * time.Millisecond, MaxDelay: 20 * time.Millisecond}
	s := newScene(t, open, 2, 0, bus.WithReadAhead(100_000), bus.WithConcurrency(4), bus.WithRetry(retry))
	g := &gate{fails: true}
	var full atomic.Bool
	handled := s.handle("index", func(ctx context.Context, e scanned) error {
		if d, ok := transport.FromContext(ctx); ok && e.Key == hot {
			full.Store(d.Full)
		}
		return g.handle(ctx, e)
	})
	s.run()
	for range 2 {
		s.publish(60, 20_000, 0)
		await.That(t, "the partition is full", full.Load)
		g.limit.Store(s.hot)
		s.await("the backlog", handled, s.all)
		s.publish(1, 1, 0)
		await.That(t, "the partition has room", func() bool { return !full.Load() })
	}
}

func shareComesBack(t *testing.T, open Open) {
	t.Helper()
	const bytes = 1 << 20
	topic, tr := open(t, 2, 0)
	budget := readahead.New(bytes)
	other := budget.Open(topic, "other", 1)
	for range 2 {
		sub, err := tr.Subscriber(transport.SubscriberConfig{Group: topic})
		must(t, err)
		_, err = sub.Subscribe(subscribing.With(t.Context(), subscribing.Options{Budget: budget}), topic)
		must(t, err)
		if got := other.Bytes(); got != bytes/2 {
			t.Errorf("one of two groups has %d of %d bytes", got, bytes)
		}
		must(t, sub.Close())
		await.That(t, "the other group has the whole budget", func() bool { return other.Bytes() == bytes })
	}
}

func newInbox(t *testing.T) *inbox.Inbox {
	t.Helper()
	db := dialecttest.SQLite(t).Open(t)
	db.SetMaxOpenConns(1)
	in, err := inbox.New(db, inbox.WithMigrate())
	must(t, err)
	return in
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
