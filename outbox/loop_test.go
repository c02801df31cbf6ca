package outbox_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// Row 1 of a key waits for its next attempt, row 2 is failed, and row 3 is held behind both. The
// relay reads the pending rows, then an operator retries row 2, and then the relay reads the held
// rows. So the relay sees row 2 in neither result. Row 3 must still wait for it.
func TestRetryBetweenTwoStatementsKeepsTheOrder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db, fails := openFailing(t)
		f, calls := newFake(), 0
		f.onCall = func(_ context.Context, topic string, msgs []*message.Message) error {
			if calls++; calls > 1 {
				return nil
			}
			return &transport.PublishError{Topic: topic, Failures: []transport.Failure{
				{Index: 0, ID: msgs[0].UUID, Err: errors.New("not now")}, {Index: 1, ID: msgs[1].UUID, Err: transport.ErrRefused},
				{Index: 2, ID: msgs[2].UUID, Err: transport.ErrSkipped},
			}}
		}
		watched := sql.OpenDB(fails)
		t.Cleanup(func() { check(t, watched.Close()) })
		box := newBox(t, watched, f, outbox.WithWorkers(1))
		record(t, box, keyed("a", 3)...)
		op, heldReads := newOperator(t, db), 0
		fails.when(func(query string) bool {
			if nth(query, "AND topic = ? AND partition_key = ? AND seq > ? ORDER BY seq", &heldReads) == 1 {
				if n, err := op.Retry(t.Context(), order(outbox.Filter{ID: "a-2"})); err != nil || n != 1 {
					t.Errorf("retry: %d, %v", n, err)
				}
			}
			return false
		})
		start(t, t.Context(), box)
		await.Virtual(time.Minute)
		if heldReads == 0 {
			t.Error("the relay has read no held rows, so nothing was shown")
		}
		wantOrder(t, perKey(f.all())["a"], "a", 3)
	})
}

// A relay must also delete old rows if it always has rows to publish.
func TestBusyRelayDeletesOldRows(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db, f := openDB(t), newFake()
		f.onCall = func(_ context.Context, _ string, msgs []*message.Message) error {
			if strings.HasPrefix(transport.Key(msgs[0]), "slow") {
				await.Work(4 * time.Second)
			}
			return nil
		}
		box := newBox(t, db, f, outbox.WithRetention(10*time.Minute), outbox.WithWorkers(2), outbox.WithBatch(10))
		record(t, box, keyed("old", 1200)...)
		start(t, t.Context(), box)
		f.awaitVirtual(t, 1200)
		for i := range 4 {
			record(t, box, keyed(fmt.Sprint("slow", i), 1250)...)
		}
		await.Virtual(12 * time.Minute)
		if n := count(t, db, "state = 0 AND partition_key LIKE 'slow%'"); n < 1000 {
			t.Fatalf("%d rows are left to publish: the relay is not busy any more", n)
		}
		if n := count(t, db, "partition_key = 'old'"); n != 0 {
			t.Errorf("%d old rows are left, want none", n)
		}
	})
}

// One relay cannot reach its broker, and another relay can. The second relay publishes the rows of
// both, until the first one reaches its broker again.
func TestRelayWithoutABrokerLeavesItsKeysToAnother(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	for _, failsAfter := range []time.Duration{0, time.Minute} { // slow probes overlap
		t.Run(failsAfter.String(), func(t *testing.T) { leaveKeysToAnother(t, failsAfter) })
	}
}

func leaveKeysToAnother(t *testing.T, failsAfter time.Duration) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		db, unreachable, reachable := openDB(t), newFake(), newFake()
		var back atomic.Bool
		var calls atomic.Int64
		unreachable.onCall = func(context.Context, string, []*message.Message) error {
			if !back.Load() {
				await.Work(failsAfter / time.Duration(1+calls.Add(1)%4)) // at most failsAfter, and not all at once
				return errors.New("connection refused")
			}
			return nil
		}
		options := []outbox.Option{outbox.WithPoll(2 * time.Second), outbox.WithActiveRelays(2)}
		first := newBox(t, db, unreachable, options...)
		start(t, t.Context(), first)
		await.Virtual(time.Second)
		start(t, t.Context(), newBox(t, db, reachable, options...))
		await.Virtual(10 * time.Second) // the relays share the keys
		many := func(n int) {
			for k := range 20 {
				record(t, first, note{Key: fmt.Sprint("k", k), N: n, ID: fmt.Sprintf("k%d-%d", k, n)})
			}
		}
		many(1)
		many(2)
		await.Virtual(time.Minute + 2*failsAfter)
		if n := count(t, db, "state = 3"); n != 40 || len(reachable.all()) != 40 {
			t.Errorf("%d rows are marked, %d were sent by the relay that can, want all 40", n, len(reachable.all()))
		}
		for k, ids := range perKey(reachable.all()) {
			wantOrder(t, ids, k, 2)
		}
		back.Store(true)
		for n := range 10 {
			await.Virtual(time.Minute)
			many(n + 3)
		}
		await.Virtual(time.Minute)
		if n := count(t, db, "state = 3"); n != 240 || len(unreachable.all()) == 0 || first.Stats().Paused {
			t.Errorf("%d rows are marked, want 240; %d were sent by the relay whose broker is back", n, len(unreachable.all()))
		}
	})
}

// The last free slot in memory is reserved for pending rows during a poll, so the poll must end.
func TestHeldRowThatIsDueDuringAPollIsPublished(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db, fails := openFailing(t)
		watched := sql.OpenDB(fails)
		t.Cleanup(func() { check(t, watched.Close()) })
		f := newFake()
		box := newBox(t, watched, f, outbox.WithInFlight(1))
		record(t, box, keyed("a", 1)...)
		execute(t, db, "UPDATE seambus_outbox SET state = 1")
		const limit = 200
		var statements atomic.Int32
		fails.when(func(string) bool { return statements.Add(1) == limit }) // the backoff ends a busy loop
		start(t, t.Context(), box)
		f.awaitVirtual(t, 1)
		if statements.Load() >= limit {
			t.Errorf("the relay ran at least %d statements for one event", limit)
		}
	})
}
