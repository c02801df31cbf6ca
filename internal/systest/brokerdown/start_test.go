//go:build unix

package brokerdown_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	_ "modernc.org/sqlite"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/health"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/nats"
	"github.com/seambus/seambus/transport/rabbitmq"
	"github.com/seambus/seambus/transport/sqs"
	"github.com/seambus/seambus/transport/watermillkafka"
	"github.com/seambus/seambus/transport/watermillsqs"
)

type placed struct{ Order, Note string }

func (placed) EventType() string      { return "order.placed" }
func (e placed) PartitionKey() string { return e.Order }

var (
	orders = event.NewTopic("orders", placed{})
	local  = event.NewTopic("local", placed{})
)

const (
	withRelay    = "outboxes: {default: {database: main}}\n"
	withoutRelay = "outboxes: {default: {database: main, relay: false}}\n"
)

// service is a stack whose handlers report the orders that they get.
type service struct {
	*config.Stack
	t       *testing.T
	handled chan string
	ended   chan error
	stop    context.CancelFunc
}

func open(t *testing.T, text string) (*service, error) {
	t.Helper()
	text = fmt.Sprintf("version: 1\nservice: shop\ndatabases: {main: {url: %q}}\ninbox: {database: main}\n%s",
		"sqlite://"+filepath.Join(t.TempDir(), "shop.db"), text)
	cfg, err := config.Parse("seambus.yaml", []byte(text), config.WithEnvironment([]string{"RIGHT=sesame", "WRONG=mistaken", "RABBIT=" + rabbitPassword}),
		config.WithDrivers(memory.Driver, kafka.Driver, nats.Driver, rabbitmq.Driver, sqs.Driver, watermillkafka.Driver, watermillsqs.Driver))
	must(t, err)
	stack, err := config.Open(t.Context(), cfg)
	if err != nil {
		return nil, err
	}
	t.Cleanup(func() { _ = stack.Close() })
	return &service{Stack: stack, t: t, handled: make(chan string, 100), ended: make(chan error, 1)}, nil
}

func start(t *testing.T, text string, topics ...*event.Topic) *service {
	t.Helper()
	s, err := open(t, text)
	must(t, err)
	s.run(topics...)
	return s
}

func (s *service) run(topics ...*event.Topic) {
	for _, topic := range topics {
		bus.Handle(s.Bus(), topic, "billing", func(_ context.Context, e placed) error {
			s.handled <- e.Order
			return nil
		})
	}
	ctx, stop := context.WithCancel(s.t.Context())
	s.stop = stop
	go func() { s.ended <- s.Run(ctx) }()
}

func (s *service) record(topic *event.Topic, e placed) error {
	box, ctx := s.Outbox(""), s.t.Context()
	return box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, topic, e) })
}

// awaitReadiness waits until /readyz has status 200 and it or its log contains all texts.
func (s *service) awaitReadiness(texts ...string) {
	s.t.Helper()
	await.Success(s.t, "/readyz", func() error {
		if ended, err := s.Bus().Ended(); ended {
			s.t.Fatal("Run has ended:", err)
		}
		var log strings.Builder
		w := httptest.NewRecorder()
		health.Public(s.Bus(), slog.New(slog.NewTextHandler(&log, nil))).ServeHTTP(w, httptest.NewRequestWithContext(s.t.Context(), http.MethodGet, health.ReadyPath, nil))
		for _, text := range texts {
			if w.Code != http.StatusOK || !strings.Contains(w.Body.String()+log.String(), text) {
				return fmt.Errorf("got %d %s, want 200 with %s", w.Code, w.Body, text)
			}
		}
		return nil
	})
}

func (s *service) awaitOrder(want string) {
	s.t.Helper()
	select {
	case err := <-s.ended:
		s.t.Fatal("Run has ended:", err)
	default:
	}
	if got := await.Receive(s.t, "order "+want, s.handled); got != want {
		s.t.Fatalf("got order %s, want %s", got, want)
	}
}

func (s *service) stopCleanly() {
	s.t.Helper()
	s.stop()
	must(s.t, await.Receive(s.t, "the end of Run", s.ended))
}

func transportOf(pattern, address string) string {
	return fmt.Sprintf("transport: %q\n", urlOf(pattern, address))
}

func wantRefusal(t *testing.T, err error, says string) {
	t.Helper()
	if err == nil || errors.Is(err, transport.ErrUnreachable) || !strings.Contains(err.Error(), says) || strings.Contains(err.Error(), "mistaken") {
		t.Errorf("got %v, want a refusal with %q and without the password", err, says)
	}
}

func TestServiceStartsWithoutItsBrokerAndCatchesUp(t *testing.T) {
	t.Parallel()
	for _, kind := range []outage{closedPort, hangsUp, silence} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			if kind == silence {
				testlevel.All(t) // the start waits for five seconds
			}
			onEachBroker(t, func(t *testing.T, b broker, server string) {
				p := newPort(t, server, kind)
				s := start(t, withRelay+transportOf(b.good, p.address), orders)
				must(t, s.record(orders, placed{Order: "1"}))
				if err := s.record(orders, placed{Order: "2", Note: strings.Repeat("x", 1<<20)}); !errors.Is(err, transport.ErrTooLarge) {
					t.Errorf("got %v for a large event, want ErrTooLarge", err)
				}
				s.awaitReadiness(`"degraded"`, `"transport `+b.scheme+`"`)
				select {
				case <-s.Bus().Ready():
					t.Error("Ready is closed before the subscription is open")
				default:
				}

				p.open()
				s.awaitOrder("1")
				await.Receive(t, "Ready", s.Bus().Ready())
				s.awaitReadiness(`"ok"`)
				s.stopCleanly()
			})
		})
	}
}

func TestServiceWithoutARelayStopsCleanlyDuringTheOutage(t *testing.T) {
	t.Parallel()
	onEachBroker(t, func(t *testing.T, b broker, server string) {
		p := newPort(t, server, testlevel.Size(closedPort, silence, silence))
		s := start(t, withoutRelay+transportOf(b.good, p.address), orders)
		must(t, s.record(orders, placed{Order: "1"}))
		s.awaitReadiness(`"degraded"`, `"transport `+b.scheme+`"`)
		s.stopCleanly()
	})
}

func TestOtherNamedTransportsWorkDuringTheOutage(t *testing.T) {
	t.Parallel()
	onEachBroker(t, func(t *testing.T, b broker, server string) {
		p := newPort(t, server, closedPort)
		text := fmt.Sprintf("transport: memory\ntransports: {far: %q}\ntopics: {orders: {transport: far}}\n", urlOf(b.good, p.address))
		s := start(t, withRelay+text, orders, local)
		s.awaitReadiness(`"degraded"`, "far: ")
		must(t, s.record(local, placed{Order: "1"}))
		s.awaitOrder("1")
		must(t, s.record(orders, placed{Order: "2"}))
		p.open()
		s.awaitOrder("2")
		s.stopCleanly()
	})
}

func TestRefusalAfterTheOutageEndsRun(t *testing.T) {
	t.Parallel()
	for name, topics := range map[string][]*event.Topic{"subscriber": {orders}, "producer": nil} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			onEachBroker(t, func(t *testing.T, b broker, server string) {
				if b.lazy && topics == nil {
					return // only its relay calls the broker
				}
				p := newPort(t, server, hangsUp)
				s := start(t, withoutRelay+transportOf(b.wrong, p.address), topics...)
				s.awaitReadiness(`"degraded"`)
				p.open()
				wantRefusal(t, await.Receive(t, "the end of Run", s.ended), b.says)
			})
		})
	}
}

// startError returns the error of Open, or else that of Run.
func startError(t *testing.T, text string) error {
	t.Helper()
	s, err := open(t, text)
	if err != nil {
		return err
	}
	s.run(orders)
	return await.Receive(t, "the end of Run", s.ended)
}

func TestRefusalEndsTheStart(t *testing.T) {
	t.Parallel()
	onEachBroker(t, func(t *testing.T, b broker, server string) {
		wantRefusal(t, startError(t, withRelay+transportOf(b.wrong, server)), b.says)
	})
}

// A broker answers some mistakes only by closing the connection, or not at all.
func TestMistakesThatLookLikeAnOutageEndTheStart(t *testing.T) {
	t.Parallel()
	secure := func(t *testing.T) string {
		web := httptest.NewTLSServer(nil) // for its certificate
		web.Close()
		web.TLS.NextProtos = nil
		return startCluster(t, kfake.TLS(web.TLS))
	}
	denying := func(t *testing.T) string {
		return startNATSWith(t, `authorization {users: [{user: app, password: sesame, permissions: {publish: {deny: ">"}}}]}`)
	}
	for name, c := range map[string]struct {
		start func(*testing.T) string
		url   string
	}{
		"no SASL":                            {startKafka, "kafka://%s"},
		"no TLS":                             {secure, "kafka://%s"},
		"unknown certificate":                {secure, "kafka://%s?tls.server_name=example.com"},
		"no SASL with Watermill":             {startKafka, "watermill-kafka://%s"},
		"no TLS with Watermill":              {secure, "watermill-kafka://%s"},
		"unknown certificate with Watermill": {secure, "watermill-kafka://%s?tls.server_name=example.com"},
		"no right on NATS":                   {denying, "nats://app:${env:RIGHT}@%s?tls=false"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			wantRefusal(t, startError(t, withRelay+transportOf(c.url, c.start(t))), "")
		})
	}
}

func TestServiceWithoutAnOutboxFailsAtOnce(t *testing.T) {
	t.Parallel()
	onEachBroker(t, func(t *testing.T, b broker, server string) {
		if err := startError(t, transportOf(b.good, newPort(t, server, closedPort).address)); !errors.Is(err, transport.ErrUnreachable) {
			t.Errorf("got %v, want ErrUnreachable", err)
		}
	})
}

func TestRequiredBrokerEndsTheStartOfAServiceWithAnOutbox(t *testing.T) {
	t.Parallel()
	onEachBroker(t, func(t *testing.T, b broker, server string) {
		text := "require_broker: true\n" + withRelay + transportOf(b.good, newPort(t, server, closedPort).address)
		if err := startError(t, text); !errors.Is(err, transport.ErrUnreachable) {
			t.Errorf("got %v, want ErrUnreachable", err)
		}
	})
}

func TestStandInAnswersAsItsTransport(t *testing.T) {
	t.Parallel()
	p := newPort(t, startKafka(t), closedPort)
	s := start(t, withRelay+transportOf(brokers[0].good, p.address))
	standIn := s.Transport()
	if _, err := standIn.(transport.Lagger).Lag(t.Context(), "orders", "billing"); !errors.Is(err, transport.ErrUnavailable) {
		t.Errorf("got %v, want ErrUnavailable", err)
	}
	must(t, s.record(orders, placed{Order: "1"}))
	p.open()
	await.Success(t, "the event waits on the broker", func() error {
		lag, err := standIn.(transport.Lagger).Lag(t.Context(), "orders", "billing")
		if lag != 1 {
			return errors.Join(fmt.Errorf("the lag is %d", lag), err)
		}
		return err
	})
	if !strings.HasPrefix(fmt.Sprintf("%T", s.Transport()), "*kafka.") {
		t.Errorf("got a %T after the outage, want the real transport", s.Transport())
	}
}
