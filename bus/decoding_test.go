package bus_test

import (
	"context"
	"database/sql"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// lossyEvent has a field that JSON cannot carry.
type lossyEvent struct{ Cause error }

func (lossyEvent) EventType() string    { return "order.failed" }
func (lossyEvent) PartitionKey() string { return "" }

func TestTypeWhoseFieldsCannotArriveIsRefusedOnlyWhereItIsUsed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := watchedFlow(t, openDB(t))
		f.topic = event.NewTopic("orders", placed{}, lossyEvent{})
		f.reopen(t)
		handling, watching, ignoring := newBus(t, f.tr), newBus(t, f.tr, bus.WithInbox(f.in)), newBus(t, f.tr, bus.WithInbox(f.in))
		bus.Subscribe(handling, f.topic, "shop", bus.Ignore[placed](), bus.On(func(context.Context, lossyEvent) error { return nil }))
		bus.Watch(watching, f.topic, func(context.Context, event.Event) {})
		bus.Subscribe(ignoring, f.topic, "shop", bus.On(insertEffect), bus.Ignore[lossyEvent]())
		bus.Watch(ignoring, f.topic, func(context.Context, placed) {})
		r := start(t, ignoring)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for name, err := range map[string]error{
			"Publish": r.Publish(ctx, f.topic, lossyEvent{}),
			"Record":  f.box.InTx(ctx, func(tx *sql.Tx) error { return f.box.Record(ctx, tx, f.topic, lossyEvent{}) }),
			"Handle":  handling.Run(ctx),
			"Watch":   watching.Run(ctx),
		} {
			if err == nil || !strings.Contains(err.Error(), `lossyEvent does not arrive whole: field "Cause"`) {
				t.Errorf("%s: %v", name, err)
			}
		}
		r.send(t, f, placedEvent(1, 1))
		await.Virtual(time.Second)
		r.mustStop(t)
		if got := effects(t, f.db); got != "1.1 " {
			t.Errorf("the other type has the effects %q", got)
		}
	})
}

// registry is a codec and a decoder that need another system.
type registry struct {
	event.JSON

	down atomic.Bool
}

func (r *registry) ask() error {
	if r.down.Load() {
		return bus.Unavailable(errors.New("the schema registry answers 503"))
	}
	return nil
}

func (r *registry) Unmarshal(data []byte, v any) error {
	return errors.Join(r.ask(), r.JSON.Unmarshal(data, v))
}

func (r *registry) decode(msg *message.Message) (*event.Envelope, error) {
	env, err := event.FromMessage(msg)
	return env, errors.Join(err, r.ask())
}

// withRegistry runs test in a bubble, once with the registry as a codec, and once as a decoder.
func withRegistry(t *testing.T, test func(t *testing.T, f *flow, reg *registry, decoder bus.SubscribeOption)) {
	t.Helper()
	for _, role := range []string{"codec", "decoder"} {
		t.Run(role, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, reg := watchedFlow(t, openDB(t)), new(registry)
				f.reopen(t)
				if role == "codec" {
					f.topic = f.topic.WithCodec(reg)
					test(t, f, reg, nil)
				} else {
					test(t, f, reg, bus.WithDecoder(reg.decode))
				}
			})
		})
	}
}

func TestEventsWaitInOrderWhileACodecOrDecoderIsUnavailable(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	for name, style := range map[string]func(func(context.Context, placed) error) bus.SubscribeOption{
		"single": bus.On[placed],
		"batch":  func(fn func(context.Context, placed) error) bus.SubscribeOption { return bus.OnBatch(bus.Each(fn)) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withRegistry(t, func(t *testing.T, f *flow, reg *registry, decoder bus.SubscribeOption) {
				var stores atomic.Bool
				b := newBus(t, f.tr, bus.WithInbox(f.in))
				bus.Subscribe(b, f.topic, "shop", bus.Ignore[delivered](), decoder, style(func(ctx context.Context, e placed) error {
					if stores.Swap(false) {
						return bus.RetryAfter(errors.New("later"), 2*time.Minute)
					}
					return insertEffect(ctx, e)
				}))
				r := start(t, b)
				// In the second outage, the first event of the key is stored in the inbox.
				for order, stored := range []bool{false, true} {
					stores.Store(stored)
					r.send(t, f, placedEvent(int64(order+1), 1))
					await.Virtual(time.Second)
					reg.down.Store(true)
					r.send(t, f, placedEvent(int64(order+1), 2))
					r.send(t, f, placedEvent(int64(order+1), 3))
					await.Virtual(20 * time.Minute)
					reg.down.Store(false)
					await.Virtual(10 * time.Minute)
				}
				r.mustStop(t)
				var left int
				if err := f.db.QueryRow(`SELECT count(*) FROM seambus_parked`).Scan(&left); err != nil {
					t.Fatal(err)
				}
				if got := effects(t, f.db); got != "1.1 1.2 1.3 2.1 2.2 2.3 " || left != 0 {
					t.Errorf("the effects are %q, and the inbox keeps %d events", got, left)
				}
			})
		})
	}
}

func TestWatchersWaitTenMinutesForACodecOrDecoder(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	withRegistry(t, func(t *testing.T, f *flow, reg *registry, decoder bus.SubscribeOption) {
		r, b := new(replica), newBus(t, f.tr, bus.WithInbox(f.in))
		bus.Watch(b, f.topic, func(_ context.Context, e placed) {
			r.note(name(e))
			await.Work(time.Second) // the group copies the next event meanwhile; it needs the decoder too
			reg.down.Store(e.N == 1)
		}, bus.OnMissed(func(context.Context) { r.note("missed") }), decoder)
		r.running = start(t, b)
		for order, outage := range []time.Duration{9 * time.Minute, 9 * time.Minute, 11 * time.Minute} {
			if err := r.Publish(t.Context(), f.topic, placedEvent(int64(order+1), 1), placedEvent(int64(order+1), 2)); err != nil {
				t.Fatal(err)
			}
			await.Virtual(outage)
			reg.down.Store(false)
			await.Virtual(2 * time.Minute)
		}
		r.mustStop(t)
		if got := r.notes(); !slices.Equal(got, strings.Fields("1.1 1.2 2.1 2.2 3.1 missed")) {
			t.Errorf("the watcher got %q", got)
		}
	})
}
