// Package tracetest has tests of the bus that run over any transport. Run sends an order through
// several services and checks that their spans form the expected tree.
package tracetest

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"go.opentelemetry.io/otel/baggage"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// secret is in every payload. It must not appear in any span.
const secret = "payload-secret"

type placed struct{ Order, Note string }

func (placed) EventType() string      { return "order.placed" }
func (e placed) PartitionKey() string { return e.Order }

type shipped struct{ Order, Note string }

func (shipped) EventType() string      { return "order.shipped" }
func (e shipped) PartitionKey() string { return e.Order }

// scene holds the services of a test and their spans.
type scene struct {
	t         *testing.T
	transport transport.Transport
	spans     *tracetest.InMemoryExporter
	provider  *sdktrace.TracerProvider
	orders    *event.Topic
	shipments *event.Topic
	shipped   chan string // receives the tenant in the baggage when the last service has handled the shipment
}

// Run starts three services, each with its own SQLite database. A shop places an order. The
// fulfillment service fails once and then ships it. The mail service handles the shipment. Run logs
// the trace and fails the test unless it is the tree that [Expected] returns. Both topics must
// exist, or the transport must create them when they are used.
func Run(t *testing.T, tr transport.Transport, orders, shipments string) {
	t.Helper()
	s := &scene{
		t: t, transport: tr, spans: tracetest.NewInMemoryExporter(), shipped: make(chan string, 10),
		orders: event.NewTopic(orders, placed{}), shipments: event.NewTopic(shipments, shipped{}),
	}
	s.provider = sdktrace.NewTracerProvider(sdktrace.WithSyncer(s.spans))
	shop := s.outbox()
	stops := []func(){s.mail(), s.fulfillment(), s.start(bus.WithOutbox(shop.box))}
	s.order(shop)
	if tenant := await.Receive(t, "the last service handles the shipment", s.shipped); tenant != "blue" {
		t.Errorf("the last service sees tenant %q in the baggage, want blue", tenant)
	}
	for _, stop := range stops {
		stop()
	}
	s.check()
}

type shopbox struct {
	db  *sql.DB
	box *outbox.Outbox
}

func (s *scene) outbox() shopbox {
	s.t.Helper()
	db := dialecttest.SQLite(s.t).Open(s.t)
	box, err := outbox.New(db, s.transport, outbox.WithTracerProvider(s.provider), outbox.WithBaggage())
	if err != nil {
		s.t.Fatal(err)
	}
	return shopbox{db, box}
}

// order records an order as an HTTP handler would.
func (s *scene) order(shop shopbox) {
	s.t.Helper()
	member, err := baggage.NewMember("tenant", "blue")
	if err != nil {
		s.t.Fatal(err)
	}
	bag, err := baggage.New(member)
	if err != nil {
		s.t.Fatal(err)
	}
	ctx, span := s.provider.Tracer("shop").Start(baggage.ContextWithBaggage(s.t.Context(), bag), "POST /orders", trace.WithSpanKind(trace.SpanKindServer))
	defer span.End()
	err = shop.box.InTx(ctx, func(tx *sql.Tx) error { return shop.box.Record(ctx, tx, s.orders, placed{"41", secret}) })
	if err != nil {
		s.t.Fatal(err)
	}
}

// fulfillment starts a service that fails at the first attempt. At the second, it records an event
// in the inbox's transaction.
func (s *scene) fulfillment() (stop func()) {
	s.t.Helper()
	own := s.outbox()
	in, err := inbox.New(own.db)
	if err != nil {
		s.t.Fatal(err)
	}
	return s.start(bus.WithOutbox(own.box), bus.WithInbox(in), registerFunc(func(b *bus.Bus) {
		bus.Handle(b, s.orders, "fulfillment", func(ctx context.Context, e placed) error {
			if middleware.Attempt(ctx) == 1 {
				return errors.New("no stock yet")
			}
			work, span := s.provider.Tracer("fulfillment").Start(ctx, "reserve stock")
			defer span.End()
			return own.box.Record(work, inbox.Tx(ctx), s.shipments, shipped(e))
		})
	}))
}

func (s *scene) mail() (stop func()) {
	s.t.Helper()
	return s.start(registerFunc(func(b *bus.Bus) {
		bus.Handle(b, s.shipments, "mail", func(ctx context.Context, _ shipped) error {
			s.shipped <- baggage.FromContext(ctx).Member("tenant").Value()
			return nil
		})
	}))
}

// registerFunc subscribes handlers to a bus. It is passed to [scene.start] among the options.
type registerFunc func(*bus.Bus)

func (s *scene) start(parts ...any) (stop func()) {
	s.t.Helper()
	opts := []bus.Option{
		bus.WithTracerProvider(s.provider), bus.WithBaggage(), bus.WithRetry(middleware.RetryPolicy{InitialDelay: time.Millisecond, MaxDelay: time.Millisecond}),
	}
	register := registerFunc(func(*bus.Bus) {})
	for _, p := range parts {
		switch p := p.(type) {
		case bus.Option:
			opts = append(opts, p)
		case registerFunc:
			register = p
		}
	}
	b, err := bus.New(s.transport, opts...)
	if err != nil {
		s.t.Fatal(err)
	}
	register(b)
	ctx, cancel := context.WithCancel(s.t.Context())
	done := make(chan error, 1)
	go func() { done <- b.Run(ctx) }()
	select {
	case <-b.Ready():
	case err := <-done:
		cancel()
		s.t.Fatalf("Run ended early: %v", err)
	}
	return func() {
		cancel()
		if err := <-done; err != nil {
			s.t.Error(err)
		}
	}
}

// check compares the spans with the expected tree.
func (s *scene) check() {
	s.t.Helper()
	spans := s.spans.GetSpans()
	tree := Tree(spans)
	s.t.Logf("the trace over %s:\n%s", s.transport.Capabilities().Name, tree)
	names := strings.NewReplacer(s.orders.Name(), "orders", s.shipments.Name(), "shipments", "messaging.", "")
	system := cmp.Or(map[string]string{"sqs": "aws_sqs"}[s.transport.Capabilities().Name], s.transport.Capabilities().Name)
	want := Expected(system)
	if got := names.Replace(tree); got != want {
		s.t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	for _, span := range spans {
		if span.SpanContext.TraceID() != spans[0].SpanContext.TraceID() {
			s.t.Errorf("%s belongs to another trace", span.Name)
		}
		if said := fmt.Sprint(span.Attributes, span.Events, span.Status, span.Links); strings.Contains(said, secret) {
			s.t.Errorf("%s has the payload: %s", span.Name, said)
		}
	}
}

// Expected returns the tree of spans that [Run] expects, with "orders" and "shipments" as topics.
// system is the broker's name in OpenTelemetry's conventions for messaging.
func Expected(system string) string {
	return strings.ReplaceAll(`POST /orders [server]
    create orders [producer] system=SYS
        send orders [client] system=SYS attempt=1
        process orders [consumer] system=SYS group=fulfillment attempt=1 outcome=retried ERROR "no stock yet" event="attempt failed"
        process orders [consumer] system=SYS group=fulfillment attempt=2 outcome=handled
            reserve stock [internal]
                create shipments [producer] system=SYS
                    send shipments [client] system=SYS attempt=1
                    process shipments [consumer] system=SYS group=mail attempt=1 outcome=handled
`, "SYS", system)
}
