package route_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	"go.opentelemetry.io/otel/attribute"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/route"
)

var files = event.NewTopic("files", noted{})

func ignore(context.Context, noted) error { return nil }

// modest has a low limit and keeps no order.
type modest struct{ transport.Transport }

func (modest) Capabilities() transport.Capabilities {
	return transport.Capabilities{Name: "modest", Durable: true, Unordered: true, Limits: transport.Limits{MessageBytes: 2000}}
}

func TestEachTopicHasTheLimitsOfItsTransports(t *testing.T) {
	inBubble(t, func(s *scene) {
		t, ctx, large := s.t, s.t.Context(), noted{"k", strings.Repeat("x", 3000)}
		s.brokers["b"] = modest{s.b}
		for _, r := range []route.Topic{onB, aToB, bToA} {
			b, err := bus.New(s.routed(r))
			check(t, err)
			box, err := outbox.New(s.shop, s.routed(r))
			check(t, err)
			for topic, want := range map[*event.Topic]error{orders: transport.ErrTooLarge, files: nil} {
				recorded := box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, topic, large) })
				if published := b.Publish(ctx, topic, noted{"", strings.Repeat("x", 3000)}); !errors.Is(recorded, want) || !errors.Is(published, want) {
					t.Errorf("%v, %s: %v and %v, want %v", r, topic.Name(), recorded, published, want)
				}
				bus.Handle(b, topic, "billing", ignore)
			}
			if text := fmt.Sprint(b.Run(ctx)); !strings.Contains(text, "orders/billing: handlers need") || strings.Contains(text, "files") {
				t.Errorf("%v: %s", r, text)
			}
		}
	})
}

func TestAnOutboxServesADurableTransportBesideMemory(t *testing.T) {
	inBubble(t, func(s *scene) {
		s.brokers["a"] = memory.New()
		s.produce("shop", s.routed(onA))
		s.consume(s.routed(onA))
		s.publish("shop", "0")
		s.produce("shop", s.routed(onB))
		s.consume(s.routed(onB))
		s.publish("shop", "1")
		s.has("0", "1")
	})
}

func TestAGroupWithoutAnInboxCannotReadBothBrokers(t *testing.T) {
	inBubble(t, func(s *scene) {
		b, err := bus.New(s.routed(aToB))
		check(s.t, err)
		bus.Handle(b, orders, "billing", ignore)
		if err := b.Run(s.t.Context()); !strings.Contains(fmt.Sprint(err), "needs an inbox") {
			s.t.Error(err)
		}
	})
}

// picky refuses one message, and notes the ids of the others.
type picky struct {
	transport.Transport
	refuses, accepted string
}

func (p *picky) Publisher() message.Publisher { return p }

func (p *picky) Publish(_ string, msgs ...*message.Message) (err error) {
	for i, msg := range msgs {
		if msg.UUID == p.refuses {
			err = &transport.PublishError{Failures: []transport.Failure{{Index: i, Err: transport.ErrUnavailable}}}
		} else {
			p.accepted += msg.UUID
		}
	}
	return err
}

func TestAMessageIsPublishedOnlyIfBothBrokersAcceptIt(t *testing.T) {
	t.Parallel()
	a, b := &picky{Transport: modest{}, refuses: "0"}, &picky{Transport: modest{}, refuses: "2"}
	both, err := route.New(map[string]transport.Transport{"a": a, "b": b}, "a", map[string]route.Topic{"orders": aToB})
	check(t, err)
	failed := transport.Failed(both.Publisher().Publish("orders", message.NewMessage("0", nil), message.NewMessage("1", nil), message.NewMessage("2", nil)), 3)
	if len(failed) != 2 || failed[1] != nil || a.accepted != "12" || b.accepted != "1" {
		t.Errorf("failed %v, accepted %s and %s", failed, a.accepted, b.accepted)
	}
}

func TestNewReportsAllProblems(t *testing.T) {
	t.Parallel()
	_, err := route.New(map[string]transport.Transport{"a": modest{}, "b": memory.New(), "B c": nil}, "x", map[string]route.Topic{
		"one": aToB, "two": {Transport: "a", From: "a"}, "three": {Transport: "a", From: "b", Force: true},
	})
	for _, want := range []string{"not a valid transport name", "is nil", `"x" is not the name`, "not durable", "also the new", "with force"} {
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q is not in %v", want, err)
		}
	}
}

func TestSpanNamesTheOneBrokerOfItsTopic(t *testing.T) {
	inBubble(t, func(s *scene) {
		t, ctx := s.t, s.t.Context()
		s.brokers["b"] = modest{s.b}
		for _, r := range []route.Topic{onB, aToB} {
			spans := tracetest.NewSpanRecorder()
			box, err := outbox.New(s.shop, s.routed(r), outbox.WithTracerProvider(sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(spans))))
			check(t, err)
			check(t, box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, orders, noted{"k", "x"}) }))
			if got := spans.Ended()[0].Attributes(); !slices.Contains(got, attribute.String("messaging.system", "modest")) {
				t.Errorf("%v: the span has %v", r, got)
			}
		}
	})
}
