package bus_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	wmiddleware "github.com/ThreeDotsLabs/watermill/message/router/middleware"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/observe/metrics"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/metricstest"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport/memory"
)

// changed has no partition key; its messages have one.
type changed struct {
	N int `json:"n"`
}

func (changed) EventType() string    { return "thing.changed" }
func (changed) PartitionKey() string { return "" }

// numbers records the events with which a handler was called.
type numbers struct {
	mu   sync.Mutex
	seen []int
}

func (c *numbers) add(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.seen = append(c.seen, n)
}

func (c *numbers) want(t *testing.T, want ...int) {
	t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.Equal(c.seen, want) {
		t.Errorf("handled %v, want %v", c.seen, want)
	}
}

// foreign returns the event n as another producer sends it: with a key of the broker.
func foreign(key string, n int, payload string) *message.Message {
	msg := message.NewMessage(fmt.Sprint("m", n), []byte(payload))
	msg.Metadata = message.Metadata{
		event.MetaPartitionKey: key, event.MetaID: msg.UUID, header.Source: "/shop", header.Type: "thing.changed",
	}
	return msg
}

// A dead letter holds its key, and an older version is stale. This also applies to keys that
// databases cannot store as text, and to keys that are missing in the envelope.
func TestKeysOfTheBrokersMessageAreHeldAndHaveVersions(t *testing.T) {
	t.Parallel()
	decoder := func(key string) event.Decoder {
		return func(msg *message.Message) (*event.Envelope, error) {
			env, err := event.FromMessage(msg)
			if err != nil || string(env.Data) == "garbled" {
				return nil, errors.New("garbled")
			}
			decoded := *env
			if env.PartitionKey != "another" {
				decoded.PartitionKey = key
			}
			return &decoded, nil
		}
	}
	for name, test := range map[string]struct {
		key, first string
		decode     event.Decoder
	}{
		"text":                           {"42", `{"n":1}`, nil},
		"bytes":                          {"\x00\x00\x00\x2a", `{"n":1}`, nil},
		"long text":                      {strings.Repeat("k", 300), `{"n":1}`, nil},
		"a decoder without a key":        {"42", `{"n":1}`, decoder("")},
		"a decoder with a key of bytes":  {"42", `{"n":1}`, decoder("\x00\x2a")},
		"a decoder that cannot read one": {"42", "garbled", decoder("order-42")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			onEveryMode(t, func(t *testing.T, tr *memory.Transport) {
				if most := tr.Capabilities().Limits.KeyBytes; most > 0 && len(test.key) > most {
					t.Skip("this broker has no key of that length")
				}
				in, err := inbox.New(openDB(t))
				if err != nil {
					t.Fatal(err)
				}
				b, got := newBus(t, tr, bus.WithInbox(in), bus.WithOnDead(bus.HoldKey)), new(numbers)
				bus.Handle(b, event.NewTopic("things", changed{}), "g", func(_ context.Context, e changed) error {
					got.add(e.N)
					if e.N == 1 {
						return bus.Permanent(errNoStock)
					}
					return nil
				}, bus.WithDecoder(test.decode))
				r := start(t, b)
				publish := func(msg *message.Message) {
					t.Helper()
					if err := tr.Publisher().Publish("things", msg); err != nil {
						t.Fatal(err)
					}
					await.Virtual(time.Minute)
				}
				newer, older := foreign(test.key, 8, `{"n":8}`), foreign(test.key, 7, `{"n":7}`)
				newer.Metadata[header.AggregateVersion], older.Metadata[header.AggregateVersion] = "8", "7"
				publish(newer)
				publish(older)
				got.want(t, 8)
				publish(foreign(test.key, 1, test.first))
				publish(foreign(test.key, 2, `{"n":2}`))
				publish(foreign("another", 3, `{"n":3}`))
				if test.first == "garbled" {
					got.want(t, 8, 3)
				} else {
					got.want(t, 8, 1, 3)
				}
				if err := r.stop(); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

// An event whose type cannot be read may be one that the subscription handles.
func TestEventsWithoutAReadableTypeAreNotIgnored(t *testing.T) {
	t.Parallel()
	onEveryMode(t, func(t *testing.T, tr *memory.Transport) {
		box, got := letterBox{make(chan *event.DeadLetter, 10)}, new(numbers)
		b := newBus(t, tr, bus.WithDeadLetters(box))
		bus.Handle(b, event.NewTopic("things", changed{}), "g", func(_ context.Context, e changed) error {
			got.add(e.N)
			return nil
		}, bus.WithIgnoreUnknown())
		r := start(t, b)
		for i, m := range []struct{ contentType, payload string }{
			{"application/cloudevents+json", `{"specversion":"1.0","id":"a","source":"/k","type":"thing.changed","data":{"n":1}}`},
			{"", `{"Type":"Notification","MessageId":"b","TopicArn":"arn:aws:sns:us-east-1:000000000000:t.fifo","Message":"{\"n\":2}",` +
				`"MessageAttributes":{"ce_type":{"Type":"String","Value":"thing.changed"}}}`},
			{"", `{"Type":"Notification","MessageId":"c","TopicArn":"arn:aws:sns:us-east-1:000000000000:t.fifo","Message":"{\"n\":3}"}`},
			{"application/cloudevents+json", `{"specversion":`},
			{"application/cloudevents+json", `{"specversion":"1.0","id":"d","source":"/k","type":"thing.forgotten"}`}, // ignored
		} {
			msg := message.NewMessage(fmt.Sprint("m", i), []byte(m.payload))
			msg.Metadata = message.Metadata{header.ContentType: m.contentType}
			if err := tr.Publisher().Publish("things", msg); err != nil {
				t.Fatal(err)
			}
			await.Virtual(time.Minute)
		}
		if err := r.stop(); err != nil {
			t.Error(err)
		}
		got.want(t, 1, 2)
		close(box.letters)
		var reasons []string
		for letter := range box.letters {
			reasons = append(reasons, letter.Reason)
		}
		if len(reasons) != 2 || !strings.Contains(reasons[0], "names no event type") || !strings.Contains(reasons[1], "structured mode") {
			t.Errorf("the dead letters say %q", reasons)
		}
	})
}

// Each event that is acknowledged without a handler call is counted. If this may surprise the user,
// it is also logged with the event's id, at most once a minute.
func TestNothingIsAcknowledgedWithoutAReason(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, figures, log := newFlow(t), metricstest.New(t), new(await.Buffer)
		b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithMeterProvider(figures), bus.WithLogger(slog.New(slog.NewTextHandler(log, nil))))
		bus.Handle(b, f.topic, "fulfillment", func(context.Context, placed) error { return nil }, bus.Ignore[delivered](), bus.WithIgnoreUnknown(),
			bus.WithMiddleware(func(next message.HandlerFunc) message.HandlerFunc {
				return func(msg *message.Message) ([]*message.Message, error) {
					if msg.Metadata["tenant"] == "other" {
						return nil, nil
					}
					return next(msg)
				}
			}))
		r := start(t, b)
		publish := func(id, eventType, version string, more ...string) {
			t.Helper()
			msg := message.NewMessage(id, []byte(`{"orderId":1}`))
			msg.Metadata = message.Metadata{
				event.MetaID: id, header.Type: eventType, event.MetaPartitionKey: "1", header.AggregateVersion: version,
			}
			if len(more) > 0 {
				msg.Metadata["tenant"] = more[0]
			}
			if err := f.tr.Publisher().Publish(f.topic.Name(), msg); err != nil {
				t.Fatal(err)
			}
			await.Virtual(time.Second)
		}
		for i, version := range []string{"5", "4", "3"} { // handled, stale, stale
			publish(fmt.Sprint("v", i), "order.placed", version)
		}
		publish("d0", "order.delivered", "")
		publish("u0", "order.lost", "")
		publish("u1", "order.lost", "")
		publish("s0", "order.placed", "", "other")
		await.Virtual(time.Minute)
		publish("u2", "order.lost", "")
		if err := r.stop(); err != nil {
			t.Error(err)
		}
		figures.Want(t,
			`seambus_bus_events_total{event_type="order.placed",group="fulfillment",outcome="handled",topic="orders"} 1`,
			`seambus_bus_events_total{event_type="order.placed",group="fulfillment",outcome="stale",topic="orders"} 2`,
			`seambus_bus_events_total{event_type="order.placed",group="fulfillment",outcome="skipped",topic="orders"} 1`,
			`seambus_bus_events_total{event_type="order.delivered",group="fulfillment",outcome="ignored",topic="orders"} 1`,
			`seambus_bus_events_total{event_type="`+metrics.Unknown+`",group="fulfillment",outcome="ignored",topic="orders"} 3`)
		var logged []string
		for line := range strings.Lines(log.String()) {
			if _, attrs, ok := strings.Cut(line, "acknowledged without calling its handler"); ok {
				logged = append(logged, attrs[strings.LastIndex(attrs, "event_id="):])
			}
		}
		if got := strings.Fields(strings.Join(logged, "")); !slices.Equal(got, []string{"event_id=v1", "event_id=u0", "event_id=s0", "event_id=u2"}) {
			t.Errorf("logged %v", got)
		}
	})
}

func TestADeliverySurvivesMiddlewareThatReplacesTheContext(t *testing.T) {
	t.Parallel()
	type tenantKey struct{}
	for name, with := range map[string]func(...message.HandlerMiddleware) bus.SharedOption{"outer": bus.WithMiddleware, "inner": bus.WithInnerMiddleware} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				f, log := newFlow(t), new(await.Buffer)
				b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithLogger(slog.New(slog.NewTextHandler(log, nil))))
				var passes, calls atomic.Int64
				bus.Handle(b, f.topic, "fulfillment", func(ctx context.Context, _ placed) error {
					if ctx.Value(tenantKey{}) != "acme" || inbox.Tx(ctx) == nil {
						t.Error("the handler lacks the middleware's value, or its transaction")
					}
					if calls.Add(1) == 1 {
						return bus.Permanent(errNoStock)
					}
					return nil
				}, bus.WithIgnoreUnknown(), bus.Ignore[delivered](), with(func(next message.HandlerFunc) message.HandlerFunc {
					return func(msg *message.Message) ([]*message.Message, error) {
						msg.SetContext(context.WithValue(context.Background(), tenantKey{}, "acme"))
						if passes.Add(1) == 1 {
							msg.Nack()
							return nil, nil
						}
						return next(msg)
					}
				}))
				r := start(t, b)
				if err := b.Publish(t.Context(), f.topic, placed{OrderID: 1}); err != nil {
					t.Fatal(err)
				}
				await.Virtual(time.Minute)
				if _, err := f.in.Redrive(t.Context(), inbox.Order{Filter: inbox.Filter{Group: "fulfillment"}, By: "ada", Why: "test"}); err != nil {
					t.Error(err)
				}
				await.Virtual(time.Minute)
				if err := r.stop(); err != nil {
					t.Error(err)
				}
				if calls.Load() != 2 || strings.Contains(log.String(), "without calling its handler") {
					t.Errorf("got %d calls, want one after the Nack and one after the redrive, and no false warning:\n%.2000s", calls.Load(), log.String())
				}
			})
		})
	}
}

// Each program sends its dead letters to the topic that the other one handles. Neither program can
// notice this when it starts.
func TestDeadLettersOfTwoProgramsDoNotLoopForever(t *testing.T) {
	t.Parallel()
	onEveryMode(t, func(t *testing.T, tr *memory.Transport) {
		got := new(numbers)
		var programs []*running
		for topic, dead := range map[string]string{"ping": "pong", "pong": "ping"} {
			b := newBus(t, tr)
			bus.Handle(b, event.NewTopic(topic, changed{}), "g", func(_ context.Context, e changed) error {
				got.add(e.N)
				return bus.Permanent(errNoStock)
			}, bus.WithDeadLetters(middleware.PublishDeadLetters(tr.Publisher(), dead)))
			programs = append(programs, start(t, b))
		}
		if err := tr.Publisher().Publish("ping", foreign("42", 1, `{"n":1}`)); err != nil {
			t.Fatal(err)
		}
		await.Virtual(24 * time.Hour)
		for _, p := range programs {
			if err := p.stop(); err != nil {
				t.Error(err)
			}
		}
		got.want(t, slices.Repeat([]int{1}, 11)...)
	})
}

// The test kit always adds an outer middleware, so this case needs a plain bus.
func TestAckOfAnInnerMiddlewareAloneLosesNoEvent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &waitingRoom{flow: newFlow(t), t: t}
		defer w.stop()
		b, calls := newBus(t, w.tr, bus.WithInbox(w.in)), 0
		bus.Handle(b, w.topic, "g", func(ctx context.Context, e placed) error {
			await.Work(10 * time.Millisecond)
			if calls++; calls == 1 {
				return errNoStock
			}
			return insertEffect(ctx, e)
		}, bus.Ignore[delivered](), bus.WithInnerMiddleware(wmiddleware.InstantAck))
		w.now = start(t, b)
		w.publish(placedEvent(1, 1))
		await.Virtual(10 * time.Minute)
		wantEffects(t, w.flow, "1.1")
	})
}
