package bus_test

import (
	"context"
	"fmt"
	"runtime/pprof"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

const rounds = 8

// drain describes, in virtual time, how a subscription handled a backlog.
type drain struct {
	// half is the time for the first half of the events. Unlike took, it does not depend on which
	// keys the scheduler prefers, because until then enough keys have a backlog to fill every slot.
	half         time.Duration
	took         time.Duration
	transactions int64
}

// timeOf lets a subscription handle some events of each key. A transaction costs rest, and the
// handler needs call for each event.
func timeOf(t *testing.T, batches bool, keys int, rest, call time.Duration) (d drain) {
	synctest.Test(t, func(t *testing.T) {
		var begun, handled, wanted atomic.Int64
		halfway, finished := make(chan time.Time, 1), make(chan time.Time, 1)
		begin := func() { begun.Add(1); await.Work(rest) }
		handle := func(context.Context, placed) error {
			await.Work(call)
			switch handled.Add(1) {
			case int64(keys + keys*rounds/2):
				halfway <- time.Now()
			case wanted.Load():
				finished <- time.Now()
			}
			return nil
		}
		b, topic := newBus(t, newMemory(t), bus.WithConcurrency(8)), orders()
		if batches {
			bus.HandleBatch(b, topic, "billing", func(ctx context.Context, events []placed) error {
				begin()
				return bus.Each(handle)(ctx, events)
			}, bus.Ignore[delivered]())
		} else {
			bus.Handle(b, topic, "billing", func(ctx context.Context, e placed) error { begin(); return handle(ctx, e) }, bus.Ignore[delivered]())
		}
		r := start(t, b)
		run := func(from, to uint64) (took time.Duration) {
			began := time.Now()
			wanted.Store(int64(to) * int64(keys))
			for n := from; n <= to; n++ {
				publishOrders(t, r, topic, keys, n)
			}
			defer synctest.Wait()
			return (<-finished).Sub(began)
		}
		run(1, 1) // the bus learns the times
		begun.Store(0)
		began := time.Now()
		d.took = run(2, 1+rounds)
		d.half, d.transactions = (<-halfway).Sub(began), begun.Load()
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
	})
	return d
}

func TestEachWithSlowCallsIsNoSlowerThanHandle(t *testing.T) {
	t.Parallel()
	testlevel.Long(t)
	const rest, call = 2 * time.Millisecond, 10 * time.Millisecond
	for _, keys := range []int{1, 4, 12, 16, 200} {
		single := timeOf(t, false, keys, rest, call).half
		each := timeOf(t, true, keys, rest, call).half
		if each > single {
			t.Errorf("%d keys: Each needs %v, and Handle %v", keys, each, single)
		}
	}
}

func TestEachWithQuickCallsFillsItsBatches(t *testing.T) {
	t.Parallel()
	const keys = bus.DefaultBatchSize
	transactions := timeOf(t, true, keys, 2*time.Millisecond, 100*time.Microsecond).transactions
	if want := int64(rounds * keys / bus.DefaultBatchSize); transactions > want+2 {
		t.Errorf("%d transactions, want about %d", transactions, want)
	}
}

func TestEachDividesABacklogIntoSmallerBatches(t *testing.T) {
	t.Parallel()
	const keys, rest, call = 2 * bus.DefaultBatchSize, 10 * time.Millisecond, time.Millisecond
	d := timeOf(t, true, keys, rest, call)
	took, transactions := d.took, d.transactions
	if full := rounds * (rest + bus.DefaultBatchSize*call); took > full*3/4 {
		t.Errorf("the backlog took %v, and would take %v in full batches", took, full)
	}
	if quarters := int64(4 * rounds * keys / bus.DefaultBatchSize); transactions > quarters+2 {
		t.Errorf("%d transactions, want at most about %d", transactions, quarters)
	}
}

// If the wait counted as the cost of a transaction, a few large batches would leave connections unused.
func TestTheWaitForAConnectionDoesNotEnlargeTheBatchesOfEach(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const keys = 40
		f := newFlowOn(t, openDB(t))
		b := newBus(t, newMemory(t), bus.WithInbox(f.in), bus.WithConcurrency(8))
		sizes := make(chan int, 2*keys)
		bus.HandleBatch(b, f.topic, "billing", func(ctx context.Context, events []placed) error {
			sizes <- len(events)
			return bus.Each(func(context.Context, placed) error { await.Work(10 * time.Millisecond); return nil })(ctx, events)
		}, bus.Ignore[delivered]())
		r := start(t, b)
		for version := range uint64(2) { // the bus learns the times from the first
			publishOrders(t, r, f.topic, keys, version+1)
			for handled := 0; handled < keys; {
				size := await.Receive(t, "a batch", sizes)
				if handled += size; version > 0 && size > 1 {
					t.Errorf("a batch has %d events, want 1: a transaction costs no time", size)
				}
			}
			await.Virtual(time.Second)
		}
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
	})
}

func TestAnIdleSubscriptionHasFewGoroutines(t *testing.T) {
	t.Parallel()
	const subscriptions, most = 200, 8
	pprof.Do(t.Context(), pprof.Labels("test", t.Name()), func(context.Context) { // new goroutines inherit the label
		b := newBus(t, newMemory(t))
		for i := range subscriptions {
			bus.Handle(b, orders(), fmt.Sprint("group-", i), func(context.Context, placed) error { return nil }, bus.Ignore[delivered]())
		}
		start(t, b)
	})
	var profile strings.Builder
	if err := pprof.Lookup("goroutine").WriteTo(&profile, 1); err != nil {
		t.Fatal(err)
	}
	goroutines := 0
	_, stacks, _ := strings.Cut(profile.String(), "\n") // the first line has the total
	for stack := range strings.SplitSeq(stacks, "\n\n") {
		var n int
		if _, err := fmt.Sscanf(stack, "%d @", &n); err == nil && strings.Contains(stack, t.Name()+`"`) {
			goroutines += n
		}
	}
	if goroutines < subscriptions || goroutines > subscriptions*most {
		t.Errorf("%d subscriptions have %d goroutines, want 1 to %d each:\n%s", subscriptions, goroutines, most, stacks)
	}
}
