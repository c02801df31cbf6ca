package bus_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/transport/memory"
)

type stockLevel struct {
	Item    string `json:"item"`
	Version uint64 `json:"version,omitempty"`
}

func (stockLevel) EventType() string          { return "stock.level" }
func (e stockLevel) PartitionKey() string     { return e.Item }
func (e stockLevel) AggregateVersion() uint64 { return e.Version }

type stockCounted struct{ Item string }

func (stockCounted) EventType() string      { return "stock.counted" }
func (e stockCounted) PartitionKey() string { return e.Item }

type stockMoved struct{ Item string }

func (stockMoved) EventType() string      { return "stock.moved" }
func (e stockMoved) PartitionKey() string { return e.Item }

var stockTopic = event.NewTopic("stock", stockLevel{}, stockCounted{}, stockMoved{})

// sendForeign publishes a message as another program does, and waits until it is finished.
func sendForeign(t *testing.T, k *bustest.Kit, id, eventType, key, body string) {
	t.Helper()
	msg := message.NewMessage(id, []byte(body))
	msg.Metadata = message.Metadata{"ce_type": eventType, event.MetaPartitionKey: key}
	if err := k.Transport().Publisher().Publish("stock", msg); err != nil {
		t.Fatal(err)
	}
	k.Settle()
}

func TestOnAnyGetsWhatHasNoOtherHandlerInTheOrderOfItsKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var (
			mu    sync.Mutex
			calls []string
		)
		note := func(call string) int {
			mu.Lock()
			defer mu.Unlock()
			calls = append(calls, call)
			return len(calls)
		}
		k := bustest.New(t)
		bus.Subscribe(k.Bus(), stockTopic, "audit", bus.OnAny(func(_ context.Context, e *event.Envelope) error {
			if note(e.Type+" "+string(e.Data)) == 1 {
				return errors.New("the log is busy")
			}
			return nil
		}))
		bus.Handle(k.Bus(), stockTopic, "audit", func(context.Context, stockCounted) error { note("typed"); return nil }, bus.Ignore[stockMoved](), bus.WithIgnoreUnknown())
		k.Start()
		k.Record(stockTopic, stockLevel{Item: "a"}, stockMoved{"a"}, stockCounted{"a"})
		k.Settle()
		sendForeign(t, k, "1", "stock.new", "a", "not JSON")
		sendForeign(t, k, "1", "stock.new", "a", "not JSON")
		want := []string{`stock.level {"item":"a"}`, `stock.level {"item":"a"}`, "typed", "stock.new not JSON"}
		if !slices.Equal(calls, want) {
			t.Errorf("calls: %q, want %q", calls, want)
		}
	})
}

func TestOnAnyGetsAnEncryptedPayloadAsItWasSentAndHidesItsErrors(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		keys := oneKey{}
		k := bustest.New(t)
		bus.Subscribe(k.Bus(), event.NewTopic("stock"), "audit", bus.OnAny(func(ctx context.Context, e *event.Envelope) error {
			plain, err := e.Decrypt(ctx, keys)
			if err != nil || strings.Contains(string(e.Data), "secret") {
				t.Errorf("the payload is %q, and decrypting gives %v", e.Data, err)
				return nil
			}
			return bus.Permanent(fmt.Errorf("refused %s", plain.Data))
		}))
		k.Start()
		k.Record(stockTopic.WithEncryption(keys), stockLevel{Item: "secret"})
		k.Settle()
		if letter := k.DeadLettered().Want(1).All()[0]; strings.Contains(letter.Err.Error(), "secret") {
			t.Errorf("the dead letter quotes the payload: %v", letter.Err)
		}
	})
}

func TestMistakesWithOnAnyStopTheStart(t *testing.T) {
	t.Parallel()
	each := bus.OnAny(func(context.Context, *event.Envelope) error { return nil })
	for want, opts := range map[string][]bus.SubscribeOption{"is nil": {bus.OnAny(nil)}, "passed twice": {each, each}, "no event types": nil} {
		broker := memory.New()
		b, err := bus.New(broker)
		if err != nil {
			t.Fatal(err)
		}
		bus.Subscribe(b, event.NewTopic("stock"), "audit", opts...)
		if err := errors.Join(b.Run(t.Context()), broker.Close()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestTheVersionInABodyGuardsItsOwnKeyOnly(t *testing.T) {
	t.Parallel()
	const newer = `{"item":"a","version":3}`
	for name, c := range map[string]struct {
		key, second string
		stale       int
	}{
		"an old version":                {"a", `{"item":"a","version":2}`, 1},
		"an old version without a key":  {"", `{"item":"a","version":2}`, 1},
		"the same version":              {"a", newer, 0},
		"a body without a version":      {"a", `{"item":"a"}`, 0},
		"another item without a key":    {"", `{"item":"b","version":2}`, 0},
		"another item under a wide key": {"warehouse", `{"item":"b","version":2}`, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				k := bustest.New(t)
				bus.Handle(k.Bus(), event.NewTopic("stock", stockLevel{}), "shop", func(ctx context.Context, _ stockLevel) error {
					if env, _ := event.FromContext(ctx); c.key != "" && env.PartitionKey != c.key {
						t.Errorf("the key is %q", env.PartitionKey)
					}
					return nil
				})
				k.Start()
				sendForeign(t, k, "1", "stock.level", c.key, newer)
				sendForeign(t, k, "2", "stock.level", c.key, c.second)
				k.Skipped().Want(c.stale)
				k.Handled().Want(2 - c.stale)
			})
		})
	}
}

// The decoder sets no key, so that of the broker counts. The first event waits in the inbox for its retry.
func TestTheVersionInABodyKeepsTheOrderOfTheBrokersKey(t *testing.T) {
	t.Parallel()
	for key, stale := range map[string]int{"a": 1, "item-a": 0} {
		synctest.Test(t, func(t *testing.T) {
			k, back := bustest.New(t), time.Now().Add(time.Second)
			decode := func(msg *message.Message) (*event.Envelope, error) {
				return &event.Envelope{ID: msg.UUID, Type: msg.Metadata["kind"], Data: msg.Payload}, nil
			}
			bus.Subscribe(k.Bus(), stockTopic, "shop", bus.WithDecoder(decode), bus.OnAny(func(_ context.Context, e *event.Envelope) error {
				if e.ID == "1" && time.Now().Before(back) {
					return bus.RetryAfter(errNoStock, 10*time.Second)
				}
				return nil
			}))
			k.Start()
			for i, e := range [][2]string{{"stock.level", `{"item":"a","version":3}`}, {"stock.counted", `{"Item":"a"}`}, {"stock.level", `{"item":"a","version":2}`}} {
				msg := message.NewMessage(fmt.Sprint(i+1), []byte(e[1]))
				msg.Metadata = message.Metadata{"kind": e[0], event.MetaPartitionKey: key}
				must(t, k.Transport().Publisher().Publish("stock", msg))
			}
			k.Advance(time.Minute)
			k.Handled().WantIDs([]string{"1", "2", "3"}[:3-stale]...)
		})
	}
}

func TestAScheduledEventGetsNoVersionFromItsBodyButAnInsertedOneDoes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k, topic := bustest.New(t), event.NewTopic("stock", stockLevel{})
		bus.Handle(k.Bus(), topic, "shop", func(context.Context, stockLevel) error { return nil })
		k.Start()
		k.Record(topic, stockLevel{"a", 3})
		k.Do(func(ctx context.Context) error {
			return k.Outbox().InTx(ctx, func(tx *sql.Tx) error {
				_, err := tx.Exec(`INSERT INTO seambus_outbox (event_id, source, topic, type, partition_key, payload)
VALUES ('inserted', 'php', 'stock', 'stock.level', 'a', CAST('{"item":"a","version":2}' AS BLOB))`)
				return errors.Join(err, k.Outbox().RecordAt(ctx, tx, topic, time.Now().Add(time.Hour), stockLevel{"a", 1}))
			})
		})
		k.Advance(2 * time.Hour)
		k.Skipped().WantIDs("inserted")
		k.Handled().Want(2)
	})
}
