package bus_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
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
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/scripttest"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

// onEveryMode runs a test on each mode of the memory transport: default, strict SQS and strict
// Kafka. Time is virtual.
func onEveryMode(t *testing.T, test func(t *testing.T, tr *memory.Transport)) {
	t.Helper()
	for name, opts := range map[string][]memory.Option{
		"default":      nil,
		"strict SQS":   {memory.WithStrict(memory.SQS)},
		"strict Kafka": {memory.WithStrict(memory.Kafka)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { test(t, newMemory(t, opts...)) })
		})
	}
}

// A handler that always fails is called again with the delays of the policy, and equally often in
// each mode.
func TestFailingHandlerFollowsTheScheduleOnEveryMode(t *testing.T) {
	t.Parallel()
	onEveryMode(t, func(t *testing.T, tr *memory.Transport) {
		b := newBus(t, tr, bus.WithRetry(middleware.RetryPolicy{
			InitialDelay: time.Second, Multiplier: 2, Jitter: func() float64 { return 1 },
		}))
		topic, began := orders(), time.Now()
		var mu sync.Mutex
		var at []time.Duration
		bus.Handle(b, topic, "fulfillment", func(context.Context, placed) error {
			mu.Lock()
			defer mu.Unlock()
			at = append(at, time.Since(began))
			return errors.New("dependency is down")
		}, bus.Ignore[delivered]())
		r := start(t, b)
		if err := b.Publish(t.Context(), topic, placed{OrderID: 1}); err != nil {
			t.Fatal(err)
		}
		await.Virtual(10 * time.Second)
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(at); got != "[0s 1s 3s 7s]" {
			t.Errorf("attempts at %s", got)
		}
	})
}

// The failure script must produce the same trace with the whole chain of a bus as with a transport
// alone.
func TestFailureScriptProducesTheSameTraceOnEveryMode(t *testing.T) {
	t.Parallel()
	onEveryMode(t, func(t *testing.T, tr *memory.Transport) {
		player := scripttest.NewPlayer(time.Second)
		b := newBus(t, tr, bus.WithRetry(scripttest.Retry(time.Second)), bus.WithDeadLetters(player))
		topic := event.NewTopic("scripted", scripted{})
		bus.Handle(b, topic, "players", func(ctx context.Context, e scripted) error { return player.Handle(ctx, e.Name) })
		r := start(t, b)
		var events []event.Event
		for _, s := range scripttest.Steps() {
			events = append(events, scripted{Name: s.Event, Key: s.Key})
		}
		if err := b.Publish(t.Context(), topic, events...); err != nil {
			t.Fatal(err)
		}
		<-player.Finished()
		await.Virtual(time.Minute) // a message that arrives now is one too many
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
		if got := player.Trace(); got != scripttest.Trace() {
			t.Errorf("the trace is\n%s", got)
		}
	})
}

type scripted struct{ Name, Key string }

func (scripted) EventType() string      { return "script.step" }
func (e scripted) PartitionKey() string { return e.Key }
func (e scripted) EventID() string      { return e.Name }

const caseTrace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"

// envelope returns a message as another program might send it, with the given number of unknown
// headers.
func envelope(id, key string, headers int) *message.Message {
	env := &event.Envelope{
		ID: id, Source: "/shop", Type: "order.placed", PartitionKey: key, ContentType: "application/json",
		Time: time.Date(2001, 2, 3, 4, 5, 6, 7, time.UTC), Data: []byte(`{"orderId":1}`),
		Metadata: map[string]string{header.TraceParent: caseTrace},
	}
	for h := range headers {
		env.Metadata[fmt.Sprintf("header-%02d", h)] = []string{"plain", "", "zażółć", "two\nlines"}[h%4]
	}
	return env.Message()
}

// deadLetters subscribes to the topic of the dead letters.
func deadLetters(t *testing.T, tr *memory.Transport) <-chan *message.Message {
	t.Helper()
	sub, err := tr.Subscriber(transport.SubscriberConfig{Group: "operators"})
	if err != nil {
		t.Fatal(err)
	}
	letters, err := sub.Subscribe(t.Context(), "orders_fulfillment_dead")
	if err != nil {
		t.Fatal(err)
	}
	return letters
}

// A dead letter must not become too large to send because of its reason or its headers.
func TestDeadLetterWithManyHeadersIsSentOnEveryMode(t *testing.T) {
	t.Parallel()
	onEveryMode(t, func(t *testing.T, tr *memory.Transport) {
		letters := deadLetters(t, tr)
		b := newBus(t, tr)
		bus.Handle(b, orders(), "fulfillment", func(context.Context, placed) error {
			return bus.Permanent(errors.New("never"))
		}, bus.Ignore[delivered]())
		r := start(t, b)
		full := envelope("full", "full", 0) // as large as allowed: the reason does not fit
		limits := tr.Capabilities().Limits
		if limits.MessageBytes > 0 {
			full.Payload = []byte(`{"orderId":1}` + strings.Repeat(" ", limits.MessageBytes-limits.Bytes(full)))
		}
		sent := map[string]*message.Message{"full": full}
		for _, n := range []int{9, 10, 30} {
			id := fmt.Sprint(n, "-headers")
			sent[id] = envelope(id, id, n)
		}
		for _, m := range sent {
			if err := tr.Publisher().Publish("orders", m); err != nil {
				t.Fatal(err)
			}
		}
		for range sent {
			letter := <-letters
			m := sent[letter.UUID]
			for name, value := range m.Metadata {
				if got, ok := letter.Metadata[name]; !ok || got != value {
					t.Errorf("%s: header %q is %q (present: %t), want %q", letter.UUID, name, got, ok, value)
				}
			}
			if string(letter.Payload) != string(m.Payload) {
				t.Errorf("%s: the payload has changed", letter.UUID)
			}
			if reason := letter.Metadata[header.DeadReason]; reason != "never" && (letter.UUID != "full" || limits.MessageBytes == 0) {
				t.Errorf("%s: reason %q", letter.UUID, reason)
			}
			letter.Ack()
		}
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
	})
}

// Retries, dead letters and redrives keep key, id, trace and time. The id alone would let the
// broker drop the dead letter and the redriven event as duplicates, so each has its own generation.
func TestRetryDeadLetterAndRedriveKeepAttributesOnEveryMode(t *testing.T) {
	t.Parallel()
	onEveryMode(t, func(t *testing.T, tr *memory.Transport) {
		letters := deadLetters(t, tr)
		var seen []string
		look := looking(func(msg *message.Message) {
			seen = append(seen, fmt.Sprint(describe(msg), " delivery ", msg.Metadata[header.Generation]))
		})
		b := newBus(t, tr, bus.WithMiddleware(look), bus.WithRetry(middleware.RetryPolicy{InitialDelay: time.Second}))
		var calls atomic.Int32
		bus.Handle(b, orders(), "fulfillment", func(context.Context, placed) error {
			switch calls.Add(1) {
			case 1:
				return errors.New("once")
			case 2:
				return bus.Permanent(errors.New("given up"))
			default:
				return nil
			}
		}, bus.Ignore[delivered]())
		r := start(t, b)
		m := envelope("e-1", "k", 0)
		want := describe(m)
		if err := tr.Publisher().Publish("orders", m); err != nil {
			t.Fatal(err)
		}
		letter := <-letters
		if got := describe(letter); got != want {
			t.Errorf("the dead letter is %s, want %s", got, want)
		}
		redriven := letter.Copy()
		letter.Ack()
		if strict := tr.Capabilities().Name == "memory/sqs"; strict {
			without := redriven.Copy()
			delete(without.Metadata, header.Generation)
			if err := tr.Publisher().Publish("orders", without); err != nil {
				t.Fatal(err)
			}
			await.Virtual(time.Minute)
			if calls.Load() != 2 {
				t.Error("without its generation the redrive was not taken for a repetition: this test shows nothing")
			}
		}
		generation := redriven.Metadata[header.Generation]
		if generation == "" {
			t.Error("the letter has no separate generation")
		}
		if err := tr.Publisher().Publish("orders", redriven); err != nil {
			t.Fatal(err)
		}
		await.Virtual(time.Minute)
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
		if got, all := fmt.Sprint(seen), fmt.Sprint([]string{want + " delivery ", want + " delivery ", want + " delivery " + generation}); got != all {
			t.Errorf("the handler was given\n%s\nwant\n%s", got, all)
		}
	})
}

// describe returns the attributes of an event that must never change.
func describe(msg *message.Message) string {
	md := msg.Metadata
	return fmt.Sprintf("%s %s of key %s, trace %s, at %s", msg.UUID, md[event.MetaID], transport.Key(msg), md[header.TraceParent], md[header.Time])
}

// looking calls a function with each message before the handler gets it.
func looking(look func(*message.Message)) message.HandlerMiddleware {
	return func(next message.HandlerFunc) message.HandlerFunc {
		return func(msg *message.Message) ([]*message.Message, error) {
			look(msg)
			return next(msg)
		}
	}
}

// Two buses in one process share nothing, although their outboxes, tables and topics have the same
// names.
func TestTwoBusesInOneProcessShareNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db, topic := openDB(t), orders()
		type side struct {
			name string
			tr   *memory.Transport
			box  *outbox.Outbox
			run  *running
			got  chan string
		}
		var sides []*side
		for _, name := range []string{"a", "b"} {
			s := &side{name: name, tr: newMemory(t), got: make(chan string, 10)}
			var err error
			if s.box, err = outbox.New(db, s.tr, outbox.WithTablePrefix(name+"_"), outbox.WithName(name)); err != nil {
				t.Fatal(err)
			}
			b := newBus(t, s.tr, bus.WithOutbox(s.box))
			bus.Handle(b, topic, "fulfillment", func(ctx context.Context, e placed) error {
				s.got <- fmt.Sprint(e.OrderID, " ", bus.IdempotencyKey(ctx))
				return nil
			}, bus.Ignore[delivered]())
			s.run = start(t, b)
			sides = append(sides, s)
		}
		for i, s := range sides { // the same id in both: neither bus may drop its event as a duplicate
			err := s.box.InTx(t.Context(), func(tx *sql.Tx) error {
				return s.box.Record(t.Context(), tx, topic, placed{OrderID: int64(i + 1), ID: "e-1"})
			})
			if err != nil {
				t.Fatal(err)
			}
		}
		await.Virtual(time.Minute)
		for i, s := range sides {
			if err := s.run.stop(); err != nil {
				t.Error(err)
			}
			close(s.got)
			var got []string
			for one := range s.got {
				got = append(got, one)
			}
			if len(got) != 1 || !strings.HasPrefix(got[0], fmt.Sprint(i+1, " ")) {
				t.Errorf("bus %s handled %v, want its own event alone", s.name, got)
			}
			if st := s.box.Stats(); st.Recorded != 1 || st.Published != 1 {
				t.Errorf("outbox %s recorded %d and published %d, want 1 and 1", s.name, st.Recorded, st.Published)
			}
		}
	})
}

// Effects happen once and in order, although partitions move and leases are lost while handlers
// run.
func TestEffectsHappenOnceThroughRebalancesOnEveryMode(t *testing.T) {
	t.Parallel()
	onEveryMode(t, func(t *testing.T, tr *memory.Transport) {
		f := &flow{db: openDB(t), tr: tr, topic: orders()}
		f.reopen(t)
		b := newBus(t, tr, bus.WithOutbox(f.box), bus.WithInbox(f.in))
		bus.Handle(b, f.topic, "fulfillment", func(ctx context.Context, e placed) error {
			await.Work(10 * time.Millisecond) // a handler's work
			return insertEffect(ctx, e)
		}, bus.Ignore[delivered]())
		r := start(t, b)
		const keys, each = 4, 10
		for n := range each {
			for k := range keys {
				e := placed{OrderID: int64(k), N: uint64(n + 1), ID: fmt.Sprintf("%d-%d", k, n)}
				if err := f.record(t.Context(), e); err != nil {
					t.Fatal(err)
				}
			}
			await.Work(5 * time.Millisecond)
			tr.Rebalance("orders", "fulfillment")
			tr.ExpireLease("orders", "fulfillment", fmt.Sprintf("0-%d", n))
		}
		f.settle(t)
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
		seen := make(map[string]int)
		for one := range strings.FieldsSeq(effects(t, f.db)) {
			k, n, _ := strings.Cut(one, ".")
			if seen[k]++; n != fmt.Sprint(seen[k]) {
				t.Errorf("order %s: effect %s came as number %d", k, n, seen[k])
			}
		}
		for k := range keys {
			if seen[fmt.Sprint(k)] != each {
				t.Errorf("order %d has %d effects, want %d", k, seen[fmt.Sprint(k)], each)
			}
		}
		if n, err := f.in.CountParked(t.Context(), inbox.Filter{}); err != nil || n != 0 {
			t.Errorf("%d dead letters, %v: want 0: a lost lease is not an attempt", n, err)
		}
	})
}
