package metrics_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/observe/metrics"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/metricstest"
)

// Many concurrent scrapes cause only one query per interval.
func TestReaderCachesResults(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var asked atomic.Int64
		r := metrics.NewReader(5*time.Second, func(context.Context) (int64, error) {
			await.Work(100 * time.Millisecond)
			if n := asked.Add(1); n != 3 {
				return n, nil
			}
			return 0, errors.New("down")
		})
		storm := func(want int64, fails bool) {
			t.Helper()
			var wg sync.WaitGroup
			for range 100 {
				wg.Go(func() {
					if n, err := r.Read(t.Context()); (err != nil) != fails || err == nil && n != want {
						t.Errorf("%d, %v, want %d", n, err, want)
					}
				})
			}
			wg.Wait()
		}
		storm(1, false)
		await.Virtual(4 * time.Second)
		storm(1, false)
		await.Virtual(time.Second)
		storm(2, false)
		await.Virtual(5 * time.Second)
		storm(0, true) // errors are cached too
		storm(0, true)
		await.Virtual(5 * time.Second)
		storm(4, false)
		if n := asked.Load(); n != 4 {
			t.Errorf("asked %d times, want 4", n)
		}
	})
}

// After a query that takes a second, the reader waits longer, so that the database is not busy all
// the time.
func TestReaderRunsSlowQueriesLessOften(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked := 0
		r := metrics.NewReader(5*time.Second, func(context.Context) (int, error) {
			await.Work(time.Second)
			asked++
			return asked, nil
		})
		for range 60 {
			if _, err := r.Read(t.Context()); err != nil {
				t.Error(err)
			}
			await.Virtual(time.Second)
		}
		if asked != 6 {
			t.Errorf("asked %d times in a minute, want 6", asked)
		}
	})
}

// Read returns before Prometheus stops waiting, even if the driver continues. If one caller gives
// up, the others still get a result.
func TestReaderReturnsIfTheDatabaseDoesNotAnswer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var open, most atomic.Int64
		r := metrics.NewReader(time.Second, func(ctx context.Context) (int, error) {
			most.Store(max(most.Load(), open.Add(1)))
			defer open.Add(-1)
			<-ctx.Done()
			await.Work(5 * time.Second) // the driver closes its connection to a server that does not answer
			return 0, ctx.Err()
		})
		for range 3 {
			began := time.Now()
			if _, err := r.Read(t.Context()); err == nil || time.Since(began) > 5*time.Second {
				t.Errorf("%v after %v", err, time.Since(began))
			}
			await.Virtual(time.Second)
		}
		gone, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := r.Read(gone); !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
		if _, err := r.Read(t.Context()); err == nil || errors.Is(err, context.Canceled) {
			t.Errorf("the next caller got %v, want the error of a query", err)
		}
		if r.Wait(); most.Load() != 1 {
			t.Errorf("%d queries ran at once", most.Load())
		}
	})
}

// Messages cannot create new time series.
func TestLabelsAreBounded(t *testing.T) {
	t.Parallel()
	figures := metricstest.New(t)
	b, err := metrics.NewBus(figures)
	if err != nil {
		t.Fatal(err)
	}
	s := b.Subscription("orders", "mail", []string{"order.placed"}, []string{"handled"}, []string{"contract"})
	for _, strange := range []string{"a", "b", "", "order.placed\x00"} {
		s.Delivered(t.Context(), strange, strange)
		s.Dead(t.Context(), strange, strange)
		s.Called(t.Context(), strange, time.Second, false)
		s.Handled(t.Context(), strange, time.Second)
	}
	s.Delivered(t.Context(), "order.placed", "handled")
	figures.Want(t,
		`seambus_bus_events_total{event_type="unknown",group="mail",outcome="other",topic="orders"} 4`,
		`seambus_bus_events_total{event_type="order.placed",group="mail",outcome="handled",topic="orders"} 1`,
		`seambus_bus_dead_letters_total{class="other",event_type="unknown",group="mail",topic="orders"} 4`,
		`seambus_bus_handler_seconds_count{event_type="unknown",group="mail",outcome="error",topic="orders"} 4`,
		`seambus_bus_commit_to_handled_seconds_count{event_type="unknown",group="mail",topic="orders"} 4`)
}
