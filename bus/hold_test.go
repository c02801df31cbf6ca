package bus_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

var errNoStock = errors.New("no stock")

// broken is a set of events that cannot be handled until an operator has fixed their cause.
type broken struct {
	mu  sync.Mutex
	all map[string]bool
}

func (b *broken) set(event string, is bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.all == nil {
		b.all = make(map[string]bool)
	}
	b.all[event] = is
}

func (b *broken) is(e placed) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.all[name(e)]
}

func name(e placed) string { return fmt.Sprintf("%d.%d", e.OrderID, e.N) }

// holding runs a bus over f that holds the keys of its dead letters.
func holding(t *testing.T, f *flow, bad *broken) *running {
	t.Helper()
	b := newBus(t, f.tr, bus.WithOutbox(f.box), bus.WithInbox(f.in), bus.WithOnDead(bus.HoldKey))
	bus.Handle(b, f.topic, "fulfillment", func(ctx context.Context, e placed) error {
		if err := insertEffect(ctx, e); err != nil || !bad.is(e) {
			return err
		}
		return bus.Permanent(errNoStock)
	}, bus.Ignore[delivered]())
	return start(t, b)
}

func mustRecord(t *testing.T, f *flow, events ...event.Event) {
	t.Helper()
	if err := f.record(t.Context(), events...); err != nil {
		t.Fatal(err)
	}
}

func placedEvent(order int64, n uint64) placed {
	return placed{OrderID: order, N: n, ID: fmt.Sprintf("e-%d.%d", order, n)}
}

// wantEffects compares the effects, those of each order in their order.
func wantEffects(t *testing.T, f *flow, want string) {
	t.Helper()
	got := strings.Fields(effects(t, f.db))
	slices.SortStableFunc(got, func(a, b string) int { return strings.Compare(a[:2], b[:2]) })
	if text := strings.Join(got, " "); text != want {
		t.Errorf("effects %q, want %q", text, want)
	}
}

func wantParked(t *testing.T, f *flow, want string) {
	t.Helper()
	all, err := f.in.Parked(t.Context(), inbox.Filter{})
	if err != nil {
		t.Fatal(err)
	}
	got := ""
	for _, p := range all {
		got += p.ID + ":" + p.State + " "
	}
	if got != want {
		t.Errorf("parked %q, want %q", got, want)
	}
}

func countRows(t *testing.T, f *flow, table string) (n int) {
	t.Helper()
	if err := f.db.QueryRow(`SELECT count(*) FROM ` + table).Scan(&n); err != nil {
		t.Fatal(err)
	}
	return n
}

var operator = inbox.Order{By: "ada", Why: "stock is back"}

// A dead letter holds its own key only. After a redrive the event is handled, then the events that
// waited behind it, in order, and then new events of the key.
func TestDeadLetterHoldsItsKeyUntilItIsRedriven(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, bad := newFlow(t), new(broken)
		bad.set("1.2", true)
		r := holding(t, f, bad)
		for n := uint64(1); n <= 4; n++ {
			mustRecord(t, f, placedEvent(1, n), placedEvent(2, n))
		}
		f.settle(t)
		wantEffects(t, f, "1.1 2.1 2.2 2.3 2.4")
		wantParked(t, f, "e-1.2:dead e-1.3:held e-1.4:held ")

		follower := operator
		follower.Filter.ID = "e-1.3"
		if _, err := f.in.Redrive(t.Context(), follower); !errors.Is(err, inbox.ErrNotParked) || !strings.Contains(err.Error(), `blocked by a dead letter or a retrying event with key "1"`) {
			t.Errorf("an event that waits for its key: got %v", err)
		}

		out, err := f.in.Redrive(t.Context(), operator) // the cause is not fixed: it becomes a dead letter again and the key stays held
		if err != nil || out.Done != 1 {
			t.Fatalf("%+v, %v", out, err)
		}
		await.Virtual(time.Minute)
		wantEffects(t, f, "1.1 2.1 2.2 2.3 2.4")
		wantParked(t, f, "e-1.2:dead e-1.3:held e-1.4:held ")

		bad.set("1.2", false)
		if out, err = f.in.Redrive(t.Context(), operator); err != nil || out.Done != 1 || len(out.Refused) != 0 {
			t.Fatalf("%+v, %v", out, err)
		}
		await.Virtual(time.Minute)
		wantEffects(t, f, "1.1 1.2 1.3 1.4 2.1 2.2 2.3 2.4")
		wantParked(t, f, "")
		mustRecord(t, f, placedEvent(1, 5))
		f.settle(t)
		wantEffects(t, f, "1.1 1.2 1.3 1.4 1.5 2.1 2.2 2.3 2.4")
		if err := r.stop(); err != nil {
			t.Error(err)
		}
		if n := countRows(t, f, "seambus_held"); n != 0 {
			t.Errorf("%d keys are still held", n)
		}
		if audits, err := f.in.Audits(t.Context(), 0, 0); err != nil || len(audits) != 2 || audits[1].By != "ada" || audits[1].ID != "e-1.2" {
			t.Errorf("audit %+v, %v", audits, err)
		}
	})
}

// After a discard the events behind the dead letter are handled too. A late copy of the discarded
// event is dropped.
func TestDiscardedLetterHoldsNoKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, bad := newFlow(t), new(broken)
		bad.set("1.1", true)
		r := holding(t, f, bad)
		mustRecord(t, f, placedEvent(1, 1), placedEvent(1, 2))
		f.settle(t)
		o := operator
		o.All, o.Erase = true, true
		if out, err := f.in.Discard(t.Context(), o); err != nil || out.Done != 1 {
			t.Fatalf("%+v, %v", out, err)
		}
		await.Virtual(time.Minute)
		bad.set("1.1", false)
		if err := r.Publish(t.Context(), f.topic, placedEvent(1, 1)); err != nil {
			t.Fatal(err)
		}
		f.settle(t)
		wantEffects(t, f, "1.2")
		wantParked(t, f, "e-1.1:discarded ")
		all, err := f.in.Parked(t.Context(), inbox.Filter{})
		if err != nil || len(all[0].Message.Payload) != 0 || len(all[0].Message.Metadata) != 0 {
			t.Errorf("not erased: %+v, %v", all, err)
		}
		if err := r.stop(); err != nil {
			t.Error(err)
		}
	})
}

// If a redriven event fails with a temporary error, it is retried by the policy before later events
// of its key.
func TestReplayedEventIsRetried(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, calls := newFlow(t), atomic.Int32{}
		b := newBus(t, f.tr, bus.WithOutbox(f.box), bus.WithInbox(f.in), bus.WithOnDead(bus.HoldKey),
			bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 3, InitialDelay: time.Minute, MaxDelay: time.Minute}))
		bus.Handle(b, f.topic, "fulfillment", func(ctx context.Context, e placed) error {
			if e.N == 1 {
				if calls.Add(1) < 6 { // three attempts, and three more after the redrive
					return errNoStock
				}
			}
			return insertEffect(ctx, e)
		}, bus.Ignore[delivered]())
		r := start(t, b)
		mustRecord(t, f, placedEvent(1, 1), placedEvent(1, 2))
		await.Virtual(6 * time.Minute)
		wantParked(t, f, "e-1.1:dead e-1.2:held ")
		if _, err := f.in.Redrive(t.Context(), operator); err != nil {
			t.Fatal(err)
		}
		await.Virtual(6 * time.Minute)
		wantEffects(t, f, "1.1 1.2")
		if err := r.stop(); err != nil || calls.Load() != 6 {
			t.Errorf("%d calls, %v", calls.Load(), err)
		}
	})
}

// With PassKey a later event can be handled before the dead letter is redriven. Redrive then
// refuses the letter unless OutOfOrder is set. With OutOfOrder the event is kept as stale,
// because the events have versions.
func TestOvertakenLetterIsRefused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, bad := newFlow(t), new(broken)
		bad.set("1.1", true)
		b := newBus(t, f.tr, bus.WithOutbox(f.box), bus.WithInbox(f.in))
		bus.Handle(b, f.topic, "fulfillment", func(ctx context.Context, e placed) error {
			if bad.is(e) {
				return bus.Permanent(errNoStock)
			}
			return insertEffect(ctx, e)
		}, bus.Ignore[delivered](), bus.WithOnDead(bus.PassKey))
		r := start(t, b)
		mustRecord(t, f, placedEvent(1, 1), placedEvent(1, 2))
		f.settle(t)
		bad.set("1.1", false)
		out, err := f.in.Redrive(t.Context(), operator)
		if err != nil || out.Done != 0 || len(out.Refused) != 1 || out.Refused[0].ID != "e-1.1" {
			t.Fatalf("%+v, %v; want a refusal", out, err)
		}
		o := operator
		o.OutOfOrder, o.DryRun = true, true
		if out, err = f.in.Redrive(t.Context(), o); err != nil || out.Done != 1 || out.Stale != 1 {
			t.Fatalf("dry run: %+v, %v; want one that would be stale", out, err)
		}
		wantParked(t, f, "e-1.1:dead ")
		o.DryRun = false
		if out, err = f.in.Redrive(t.Context(), o); err != nil || out.Done != 1 {
			t.Fatalf("%+v, %v", out, err)
		}
		await.Virtual(time.Minute)
		wantEffects(t, f, "1.2")
		wantParked(t, f, "")
		if err := r.stop(); err != nil {
			t.Error(err)
		}
	})
}

func TestRefusedRedrivesSayWhy(t *testing.T) {
	t.Parallel()
	f := newFlow(t)
	if _, err := f.in.Redrive(t.Context(), inbox.Order{By: "ada"}); err == nil {
		t.Error("an order without a reason was accepted")
	}
	o := operator
	o.Filter.ID = "unknown"
	if _, err := f.in.Redrive(t.Context(), o); !errors.Is(err, inbox.ErrNotParked) {
		t.Errorf("got %v, want ErrNotParked", err)
	}
}

// dice are safe for concurrent use.
type dice struct {
	mu  sync.Mutex
	rng *rand.Rand
}

func newDice(seed uint64) *dice { return &dice{rng: rand.New(rand.NewPCG(seed, 1))} }

func (d *dice) n(n int) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.rng.IntN(n)
}

// chance returns true with this probability in percent.
func (d *dice) chance(percent int) bool { return d.n(100) < percent }

const ordealKeys = 4

// ordeal knows which events a test with random faults has recorded and discarded.
type ordeal struct {
	*flow
	*dice
	bad       broken
	discarded map[string]bool
	next      [ordealKeys]uint64 // events recorded
}

func (o *ordeal) check(t *testing.T) {
	t.Helper()
	defer func() {
		if t.Failed() {
			o.tell(t)
		}
	}()
	rows, err := o.db.Query(`SELECT order_id, n FROM effects ORDER BY seq`)
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Close()
	got := make(map[int][]uint64)
	for rows.Next() {
		var k int
		var n uint64
		if err := rows.Scan(&k, &n); err != nil {
			t.Fatal(err)
		}
		got[k] = append(got[k], n)
	}
	for k, recorded := range o.next {
		var want []uint64
		for n := uint64(1); n <= recorded; n++ {
			if !o.discarded[name(placedEvent(int64(k), n))] {
				want = append(want, n)
			}
		}
		if !slices.Equal(got[k], want) {
			t.Errorf("key %d: applied %v, want %v", k, got[k], want)
		}
	}
}

// tell logs the rows of all tables, to help find the cause of a failure.
func (o *ordeal) tell(t *testing.T) {
	t.Helper()
	for _, q := range []string{
		`SELECT concat('inbox ', seq, ' ', event_id, ' ', stale, ' ', handled_at) FROM seambus_inbox ORDER BY seq`,
		`SELECT concat('parked ', seq, ' ', event_id, ' ', state) FROM seambus_parked ORDER BY seq`,
		`SELECT concat('outbox ', seq, ' ', event_id, ' ', state) FROM seambus_outbox ORDER BY seq`,
		`SELECT concat('audit ', seq, ' ', event_id, ' ', action, ' ', at) FROM seambus_audit ORDER BY seq`,
		`SELECT concat('effect ', seq, ' ', order_id, '.', n) FROM effects ORDER BY seq`,
	} {
		rows, err := o.db.Query(q)
		if err != nil {
			t.Log(err)
			continue
		}
		for rows.Next() {
			var line string
			if rows.Scan(&line) == nil {
				t.Log(line)
			}
		}
		_ = rows.Close()
	}
}

// If the delay is longer than the transport supports, the event waits in the inbox, and later
// events of its key wait behind it. The wait counts no attempt.
func TestDelayLongerThanTheTransportAllowsIsParked(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db := openDB(t)
		in, err := inbox.New(db)
		if err != nil {
			t.Fatal(err)
		}
		f := &flow{db: db, in: in, tr: newMemory(t, memory.WithStrict(memory.Kafka)), topic: orders()}
		b := newBus(t, f.tr, bus.WithInbox(in), bus.WithDurableAttempts())
		var attempts []int
		began := time.Now()
		var late time.Duration
		bus.Handle(b, f.topic, "fulfillment", func(ctx context.Context, e placed) error {
			if e.N == 1 && e.OrderID == 1 {
				attempts = append(attempts, middleware.Attempt(ctx))
				if len(attempts) < 4 {
					return bus.RetryAfter(errNoStock, 6*time.Hour) // the longest delay of the strict Kafka mode is five minutes
				}
				late = time.Since(began)
			}
			return insertEffect(ctx, e)
		}, bus.Ignore[delivered]())
		r := start(t, b)
		if err := b.Publish(t.Context(), f.topic, placedEvent(1, 1), placedEvent(1, 2), placedEvent(2, 1)); err != nil {
			t.Fatal(err)
		}
		await.Virtual(time.Minute)
		wantEffects(t, f, "2.1")
		wantParked(t, f, "e-1.1:ready e-1.2:held ")
		await.Virtual(24 * time.Hour)
		wantEffects(t, f, "1.1 1.2 2.1")
		if err := r.stop(); err != nil {
			t.Error(err)
		}
		if fmt.Sprint(attempts) != "[1 2 3 4]" || late < 18*time.Hour || late > 19*time.Hour {
			t.Errorf("attempts %v, the last after %v", attempts, late)
		}
		if n := countRows(t, f, "seambus_held"); n != 0 {
			t.Errorf("%d keys are still held", n)
		}
	})
}

func TestDelayedEventStaysOnTheBrokerIfTheInboxCannotStoreIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFlow(t)
		f.tr = newMemory(t, memory.WithStrict(memory.Kafka)) // its longest delay is five minutes
		if _, err := f.db.Exec(`CREATE TRIGGER refuse BEFORE INSERT ON seambus_parked BEGIN SELECT RAISE(ABORT, 'refused'); END`); err != nil {
			t.Fatal(err)
		}
		b := newBus(t, f.tr, bus.WithInbox(f.in))
		var called atomic.Bool
		bus.Handle(b, f.topic, "fulfillment", func(ctx context.Context, e placed) error {
			if !called.Swap(true) {
				return bus.RetryAfter(errNoStock, time.Hour)
			}
			return insertEffect(ctx, e)
		}, bus.Ignore[delivered]())
		r := start(t, b)
		if err := b.Publish(t.Context(), f.topic, placedEvent(1, 1)); err != nil {
			t.Fatal(err)
		}
		await.Virtual(2 * time.Hour)
		wantEffects(t, f, "1.1")
		if err := r.stop(); err != nil {
			t.Error(err)
		}
	})
}

func TestInboxMustRememberAsLongAsTheBrokerRedelivers(t *testing.T) {
	t.Parallel()
	in, err := inbox.New(openDB(t), inbox.WithRetention(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	b, err := bus.New(redelivering{newMemory(t)}, bus.WithInbox(in))
	if err != nil {
		t.Fatal(err)
	}
	bus.Subscribe(b, orders(), "g", bus.Ignore[placed](), bus.Ignore[delivered]())
	if err := b.Run(t.Context()); !errors.Is(err, bus.ErrConfig) || !strings.Contains(err.Error(), "WithRetention") {
		t.Errorf("Run = %v", err)
	}
}

// redelivering may deliver again for four days.
type redelivering struct{ *memory.Transport }

func (r redelivering) Capabilities() transport.Capabilities {
	caps := r.Transport.Capabilities()
	caps.LongestRedelivery = 4 * 24 * time.Hour
	return caps
}
