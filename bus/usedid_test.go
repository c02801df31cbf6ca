package bus_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/middleware"
)

// snapshotRow is a row of a snapshot. All rows have the position of the snapshot as their ID.
type snapshotRow struct{ Key, Text string }

func (snapshotRow) EventType() string      { return "row" }
func (snapshotRow) EventID() string        { return "position" }
func (e snapshotRow) PartitionKey() string { return e.Key }

var snapshotRows = event.NewTopic("rows", snapshotRow{})

func sendRows(t *testing.T, f *flow, topic *event.Topic, rows ...snapshotRow) {
	t.Helper()
	for _, row := range rows {
		if err := newBus(t, f.tr).Publish(t.Context(), topic, row); err != nil {
			t.Fatal(err)
		}
	}
}

// awaitRows waits until the broker is empty, and the inbox has so many handled IDs and dead letters.
func awaitRows(t *testing.T, f *flow, handled, dead int) {
	t.Helper()
	await.Success(t, "the rows are settled", func() error {
		lag, err := f.tr.Lag(t.Context(), "rows", "g")
		got := [...]int{int(lag), countRows(t, f, "seambus_inbox"), countRows(t, f, "seambus_parked WHERE state = 'dead'"), countRows(t, f, "seambus_parked")}
		if want := [...]int{0, handled, dead, dead}; err == nil && got != want {
			err = fmt.Errorf("lag, handled, dead and parked are %v, want %v", got, want)
		}
		return err
	})
}

func redriveAll(t *testing.T, f *flow) {
	t.Helper()
	if out, err := f.in.Redrive(t.Context(), inbox.Order{By: "ada", Why: "test"}); err != nil || out.Duplicates+len(out.Refused) > 0 {
		t.Fatalf("redrive: %+v, %v", out, err)
	}
}

func TestEventsThatShareAnIDAreDeadLetteredAndRedriven(t *testing.T) {
	t.Parallel()
	type handler = func(context.Context, snapshotRow) error
	for name, register := range map[string]func(handler) bus.SubscribeOption{
		"one by one": func(h handler) bus.SubscribeOption { return bus.On(h) },
		"batches":    func(h handler) bus.SubscribeOption { return bus.OnBatch(bus.Each(h)) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
				f := newFlowOn(t, d.Migrated(t, dialect.SetOutbox, dialect.SetInbox))
				f.tr = newMemory(t)
				var keys sync.Map
				b := newBus(t, f.tr, bus.WithInbox(f.in))
				bus.Subscribe(b, snapshotRows, "g", register(func(ctx context.Context, e snapshotRow) error {
					if other, _ := keys.LoadOrStore(bus.IdempotencyKey(ctx), e); other != e {
						t.Errorf("%v and %v have the idempotency key %s", e, other, bus.IdempotencyKey(ctx))
					}
					return f.box.Record(ctx, inbox.Tx(ctx), f.topic, delivered{1})
				}))
				defer start(t, b).stop()
				rows := []snapshotRow{{"a", "1"}, {"b", "2"}, {"c", "3"}, {"d", "4"}}
				sendRows(t, f, snapshotRows, rows[0])
				awaitRows(t, f, 1, 0)
				sendRows(t, f, snapshotRows, append(rows, rows...)...)
				awaitRows(t, f, 1, 3)

				redriveAll(t, f)
				awaitRows(t, f, 4, 0)
				sendRows(t, f, snapshotRows, rows...)
				awaitRows(t, f, 4, 0)
				if n := countRows(t, f, "seambus_outbox WHERE seq > 0"); n != 4 {
					t.Errorf("4 events have recorded %d follow-up events", n)
				}
			})
		})
	}
}

func TestNewEventsWithOneIDInOneBatchAreAllKept(t *testing.T) {
	t.Parallel()
	onEachDatabase(t, func(t *testing.T, f *flow, _ dialect.Name) {
		f.tr = newMemory(t)
		b := newBus(t, f.tr, bus.WithInbox(f.in))
		bus.HandleBatch(b, snapshotRows, "g", func(context.Context, []snapshotRow) error { return nil }, bus.WithBatchSize(3), bus.WithBatchWait(200*time.Millisecond))
		defer start(t, b).stop()
		sendRows(t, f, snapshotRows, snapshotRow{"a", "1"}, snapshotRow{"b", "2"}, snapshotRow{"c", "3"})
		awaitRows(t, f, 1, 2)
	})
}

func TestEventsThatShareAnIDHaveTheirOwnRetryLimits(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFlow(t)
		f.tr = newMemory(t)
		var mu sync.Mutex
		attempts := map[string][]int{}
		b := newBus(t, f.tr, bus.WithInbox(f.in))
		bus.Handle(b, snapshotRows, "g", func(ctx context.Context, e snapshotRow) error {
			mu.Lock()
			defer mu.Unlock()
			attempts[e.Key] = append(attempts[e.Key], middleware.Attempt(ctx))
			return errNoStock
		}, bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 3, InitialDelay: 100 * time.Millisecond, Jitter: func() float64 { return 0.5 }}))
		defer start(t, b).stop()
		sendRows(t, f, snapshotRows, snapshotRow{"a", "1"})
		await.Virtual(125 * time.Millisecond) // between the second and third attempts of a
		sendRows(t, f, snapshotRows, snapshotRow{"b", "2"})
		awaitRows(t, f, 0, 2)

		mu.Lock()
		defer mu.Unlock()
		// The dead letter of a takes the ID, which ends the retries of b.
		if !slices.Equal(attempts["a"], []int{1, 2, 3}) || !slices.Equal(attempts["b"], []int{1}) {
			t.Errorf("attempts are %v, want 1, 2 and 3 for a, and 1 for b", attempts)
		}
	})
}

func TestWhichEventsWithAKnownIDAreDuplicates(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		first, second event.Envelope
		dead          int
	}{
		"same key":          {event.Envelope{PartitionKey: "a", Data: []byte(`{"Text":"1"}`)}, event.Envelope{PartitionKey: "a", Data: []byte(`{"Text":"2"}`)}, 0},
		"same content":      {event.Envelope{PartitionKey: "a", Data: []byte(`{}`)}, event.Envelope{PartitionKey: "b", Data: []byte(`{}`)}, 0},
		"first has no key":  {event.Envelope{Data: []byte(`{"Text":"1"}`)}, event.Envelope{PartitionKey: "b", Data: []byte(`{"Text":"2"}`)}, 0},
		"second has no key": {event.Envelope{PartitionKey: "a", Data: []byte(`{"Text":"1"}`)}, event.Envelope{Data: []byte(`{"Text":"2"}`)}, 0},
		"unknown checksum":  {event.Envelope{PartitionKey: "a", Data: []byte(`{}`)}, event.Envelope{PartitionKey: "b", Data: []byte(`{}`)}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFlow(t)
			f.tr = newMemory(t)
			b := newBus(t, f.tr, bus.WithInbox(f.in))
			bus.Handle(b, snapshotRows, "g", func(context.Context, snapshotRow) error { return nil })
			defer start(t, b).stop()
			for i, env := range []event.Envelope{c.first, c.second} {
				env.ID, env.Source, env.Type = "position", "crm", "row"
				err := f.tr.Publisher().Publish("rows", env.Message())
				awaitRows(t, f, 1, i*c.dead)
				if name == "unknown checksum" && err == nil { // as for an encrypted event
					_, err = f.db.Exec(`UPDATE seambus_inbox SET checksum = 0`)
				}
				if err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

// The event of key "late" fails while its ID is free. Another event takes the ID before the failure is stored.
func TestEventIsKeptIfItsIDIsTakenAfterItsClaim(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		late, other   error
		handled, dead int
	}{
		"dead letter beside a handled event": {bus.Permanent(errNoStock), nil, 1, 1},
		"two dead letters":                   {bus.Permanent(errNoStock), bus.Permanent(errNoStock), 0, 2},
		"delay beside a handled event":       {bus.RetryAfter(errNoStock, 3*time.Second), nil, 1, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			onEachDatabase(t, func(t *testing.T, f *flow, _ dialect.Name) {
				f.tr = newMemory(t)
				var fixed atomic.Bool
				failed, fail := context.WithCancel(t.Context())
				resumed, resume := context.WithCancel(t.Context())
				defer resume()
				b := newBus(t, f.tr, bus.WithInbox(f.in))
				bus.Handle(b, snapshotRows, "g", func(_ context.Context, e snapshotRow) error {
					if fixed.Load() {
						return nil
					}
					return map[string]error{"late": c.late, "other": c.other}[e.Key]
				}, bus.WithMiddleware(func(next message.HandlerFunc) message.HandlerFunc {
					return func(msg *message.Message) ([]*message.Message, error) {
						out, err := next(msg)
						if errors.Is(err, errNoStock) && strings.Contains(string(msg.Payload), "late") {
							fail()
							<-resumed.Done()
						}
						return out, err
					}
				}))
				defer start(t, b).stop()
				sendRows(t, f, snapshotRows, snapshotRow{"late", "1"})
				await.Receive(t, "the first failure", failed.Done())
				sendRows(t, f, snapshotRows, snapshotRow{"other", "2"})
				await.That(t, "the ID is taken", func() bool { return countRows(t, f, "seambus_inbox")+countRows(t, f, "seambus_parked") == 1 })
				resume()
				awaitRows(t, f, c.handled, c.dead)

				fixed.Store(true)
				redriveAll(t, f)
				awaitRows(t, f, 2, 0)
			})
		})
	}
}

func TestUnreadableEventsWithOneIDKeepTheirOwnDeadLetters(t *testing.T) {
	t.Parallel()
	f := newFlow(t)
	f.tr = newMemory(t)
	run := func(opts ...bus.SubscribeOption) *running {
		b := newBus(t, f.tr, bus.WithInbox(f.in))
		bus.Handle(b, snapshotRows, "g", func(context.Context, snapshotRow) error { return nil }, opts...)
		return start(t, b)
	}
	old := run(bus.WithDecoder(func(*message.Message) (*event.Envelope, error) { return nil, errNoStock }))
	sendRows(t, f, snapshotRows, snapshotRow{"a", "1"}, snapshotRow{"b", "2"}, snapshotRow{"a", "1"}, snapshotRow{"b", "2"})
	awaitRows(t, f, 0, 2)
	old.stop()

	defer run().stop()
	awaitRows(t, f, 2, 0)
}

func TestPastEventIsDeadLetteredIfAHandledOneHasItsID(t *testing.T) {
	t.Parallel()
	onEachDatabase(t, func(t *testing.T, f *flow, _ dialect.Name) {
		b := newBus(t, f.tr, bus.WithInbox(f.in))
		bus.Handle(b, snapshotRows, "g", func(context.Context, snapshotRow) error { return nil })
		r := start(t, b)
		for i, key := range []string{"a", "b"} {
			history := inbox.HistoryOf(snapshotRows, "", func(context.Context, string) iter.Seq2[event.Event, error] {
				return func(yield func(event.Event, error) bool) { yield(snapshotRow{Key: key}, nil) }
			})
			_, err := f.in.Backfill(t.Context(), inbox.Backfill{Group: "g", Topic: "rows", History: history, OutOfOrder: true})
			must(t, err)
			awaitRows(t, f, 1, i)
		}
		must(t, r.stop())
	})
}
