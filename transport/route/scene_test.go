package route_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/route"
	"github.com/seambus/seambus/transport/sqllog"
)

// noted has no version, so that the inbox cannot hide a wrong order.
type noted struct{ Key, Text string }

func (noted) EventType() string      { return "noted" }
func (e noted) PartitionKey() string { return e.Key }

var (
	orders = event.NewTopic("orders", noted{})

	onA  = route.Topic{Transport: "a"}
	onB  = route.Topic{Transport: "b"}
	aToB = route.Topic{Transport: "b", From: "a"}
	bToA = route.Topic{Transport: "a", From: "b"}
)

func check(t *testing.T, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

// scene has two brokers, producers, and one group. The group's database has nothing of the producers.
type scene struct {
	t            *testing.T
	shop, own    *sql.DB
	a, b         *sqllog.Transport
	brokers      map[string]transport.Transport // as the next deployment sees them
	inboxOptions []inbox.Option
	options      []bus.SubscribeOption
	stops        map[string]func()
	boxes        map[string]*outbox.Outbox
	bus          *bus.Bus
	log          await.Buffer

	mu      sync.Mutex
	handled []string
	fixed   bool // the events "bad..." no longer fail
}

// inBubble runs a test in virtual time, so that it can show that something does not happen.
func inBubble(t *testing.T, test func(*scene)) {
	t.Parallel()
	d := dialecttest.SQLite(t)
	synctest.Test(t, func(t *testing.T) { test(newScene(t, d)) })
}

func newScene(t *testing.T, d dialecttest.Database) *scene {
	s := &scene{t: t, shop: d.Open(t), own: d.Another(t).Open(t), stops: map[string]func(){}, boxes: map[string]*outbox.Outbox{}}
	open := func(prefix string) *sqllog.Transport {
		log, err := sqllog.New(t.Context(), s.shop, sqllog.WithTablePrefix(prefix), sqllog.WithMigrate(), sqllog.WithPartitions(1), sqllog.WithPoll(time.Second))
		check(t, err)
		t.Cleanup(func() { log.Close() })
		return log
	}
	s.a, s.b = open("a_"), open("b_")
	s.brokers = map[string]transport.Transport{"a": s.a, "b": s.b}
	t.Cleanup(func() {
		for name := range s.stops {
			s.stop(name)
		}
	})
	return s
}

// begin lets the group handle the event "0" on broker a. No process has a router.
func (s *scene) begin() {
	s.produce("shop", s.a)
	s.consume(s.a)
	s.publish("shop", "0")
	s.has("0")
}

func (s *scene) routed(topic route.Topic) transport.Transport {
	t, err := route.New(s.brokers, "a", map[string]route.Topic{"orders": topic})
	check(s.t, err)
	return t
}

func (s *scene) stop(name string) {
	if stop := s.stops[name]; stop != nil {
		stop()
		delete(s.stops, name)
	}
}

func (s *scene) replace(name string, run func(context.Context) error) {
	s.stop(name)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error)
	go func() { ended <- run(ctx) }()
	s.stops[name] = func() {
		cancel()
		if err := <-ended; err != nil {
			s.t.Errorf("%s: %v", name, err)
		}
	}
}

// produce replaces a producer. Producers whose names have the same first word share an outbox.
func (s *scene) produce(name string, t transport.Transport) {
	service := strings.Fields(name)[0]
	box, err := outbox.New(s.shop, t, outbox.WithTablePrefix(service+"_"), outbox.WithSource(service), outbox.WithMigrate(), outbox.WithPoll(time.Second))
	check(s.t, err)
	s.boxes[name] = box
	s.replace(name, box.Run)
}

// consume replaces the group's member.
func (s *scene) consume(t transport.Transport) {
	in, err := inbox.New(s.own, append(s.inboxOptions, inbox.WithMigrate())...)
	check(s.t, err)
	s.bus, err = bus.New(t, bus.WithInbox(in), bus.WithLogger(slog.New(slog.NewTextHandler(&s.log, nil))))
	check(s.t, err)
	bus.Handle(s.bus, orders, "billing", func(_ context.Context, e noted) error {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.handled = append(s.handled, e.Text)
		if strings.HasPrefix(e.Text, "bad") && !s.fixed {
			return errors.New("no such product")
		}
		return nil
	}, s.options...)
	s.replace("group", s.bus.Run)
	<-s.bus.Ready()
}

func (s *scene) record(producer, text string) {
	ctx, box := s.t.Context(), s.boxes[producer]
	check(s.t, box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, orders, noted{strings.Fields(producer)[0], text}) }))
}

func (s *scene) publish(producer, text string) {
	s.t.Helper()
	s.record(producer, text)
	await.That(s.t, text+" is published", func() bool {
		var n int
		check(s.t, s.shop.QueryRow(`SELECT count(*) FROM `+strings.Fields(producer)[0]+`_outbox WHERE state < 3`).Scan(&n))
		return n == 0
	})
}

// has waits until the group has handled exactly these events, in this order.
func (s *scene) has(want ...string) {
	s.t.Helper()
	await.Success(s.t, "the events are handled", func() error {
		s.mu.Lock()
		defer s.mu.Unlock()
		if !slices.Equal(s.handled, want) {
			return fmt.Errorf("handled %v, want %v\n%s", s.handled, want, s.log.String())
		}
		return nil
	})
}

// hasNow is like has, but does not wait.
func (s *scene) hasNow(want ...string) {
	s.t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Equal(s.handled, want) {
		s.t.Fatalf("handled %v, want %v\n%s", s.handled, want, s.log.String())
	}
}

// stays checks that the group handles no further event.
func (s *scene) stays(want ...string) {
	s.t.Helper()
	await.Virtual(12 * time.Second)
	s.has(want...)
}

// says waits for a reason in Health and in the log. Without a reason it waits for a healthy bus.
func (s *scene) says(reason string) {
	s.t.Helper()
	await.Success(s.t, "the group says: "+reason, func() error {
		problems := s.bus.Health(s.t.Context())
		if text := fmt.Sprint(problems); (reason == "") != (problems == nil) || !strings.Contains(text, reason) || !strings.Contains(s.log.String(), reason) {
			return fmt.Errorf("%s\n%s", text, s.log.String())
		}
		return nil
	})
}

func (s *scene) messages(broker string) (n int) {
	check(s.t, s.shop.QueryRow(`SELECT count(*) FROM `+broker+`_log`).Scan(&n))
	return n
}

// stuck is a broker that keeps the group's messages, but delivers none.
type stuck struct{ *sqllog.Transport }

func (s stuck) Subscriber(cfg transport.SubscriberConfig) (transport.Subscriber, error) {
	sub, err := s.Transport.Subscriber(cfg)
	return elsewhere{sub}, err
}

type elsewhere struct{ transport.Subscriber }

func (s elsewhere) Subscribe(ctx context.Context, _ string) (<-chan *message.Message, error) {
	return s.Subscriber.Subscribe(ctx, "nothing")
}
