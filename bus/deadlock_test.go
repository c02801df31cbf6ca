package bus_test

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/testkit/await"
)

// throughPool lets so many events pass at once, as a pool of connections does.
func throughPool(size int) bus.Option {
	conns := make(chan struct{}, size)
	return bus.WithMiddleware(func(next message.HandlerFunc) message.HandlerFunc {
		return func(msg *message.Message) ([]*message.Message, error) {
			conns <- struct{}{}
			defer func() { <-conns }()
			return next(msg)
		}
	})
}

// At first each call that meets another one loses a deadlock. Most events wait for a connection at
// this time, and they must slow down too.
func TestSingleCallsSlowDownAfterDeadlocksAndSpeedUpAgain(t *testing.T) {
	t.Parallel()
	const pool, events = 8, 200
	for way, limit := range map[string]func(int) bus.Option{
		"single": throughPool,
		"batch":  func(n int) bus.Option { return bus.WithConcurrency(n) },
	} {
		synctest.Test(t, func(t *testing.T) {
			var running, most atomic.Int64
			var calm atomic.Bool
			var log await.Buffer
			c := startCaller(t, newMemory(t), way, func(context.Context, placed) error {
				now := running.Add(1)
				defer running.Add(-1)
				if now > most.Load() {
					most.Store(now)
				}
				if now > 1 && !calm.Load() {
					await.Work(time.Second + time.Duration(now)*time.Millisecond)
					return &pgconn.PgError{Code: "40P01"}
				}
				await.Work(20 * time.Millisecond)
				return nil
			}, limit(pool), bus.WithBatchSize(1), bus.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
			publishOrders(t, c.running, orders(), events, 1)
			await.Virtual(9 * time.Second)
			if c.handled.Load() != events || c.failed.Load() > 2*pool {
				t.Errorf("%s: %d of %d events are handled after %d deadlocks", way, c.handled.Load(), events, c.failed.Load())
			}

			calm.Store(true)
			await.Virtual(time.Minute)
			most.Store(0)
			publishOrders(t, c.running, orders(), events, 2)
			await.Virtual(2 * time.Second)
			if c.handled.Load() != 2*events || most.Load() != pool {
				t.Errorf("%s: a minute later %d calls run at once, and %d events are handled", way, most.Load(), c.handled.Load())
			}
			for _, line := range []string{"handlers are deadlocking, reducing concurrency", "deadlocks have stopped"} {
				if n := strings.Count(log.String(), line); n != 1 {
					t.Errorf("%s: the log says %q %d times, want once", way, line, n)
				}
			}
		})
	}
}

func TestEventsThatWaitAfterADeadlockDoNotBeginAfterAStop(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int64
		c := startCaller(t, newMemory(t), "single", func(context.Context, placed) error {
			if calls.Add(1) == 1 {
				return &pgconn.PgError{Code: "40P01"}
			}
			await.Work(5 * time.Second)
			return nil
		})
		publishOrders(t, c.running, orders(), 1, 1)
		await.Virtual(time.Second)
		publishOrders(t, c.running, orders(), 20, 2)
		await.Virtual(time.Second)
		c.cancel()
		await.Virtual(time.Minute)
		if calls.Load() != 2 {
			t.Errorf("%d calls, want the one that lost and the one that ran at the stop", calls.Load())
		}
	})
}

func TestEventThatWaitsAfterADeadlockIsNotLostToAMiddlewareThatDropsErrors(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const events = 40
		var calls atomic.Int64
		dropErrors := func(next message.HandlerFunc) message.HandlerFunc {
			return func(msg *message.Message) ([]*message.Message, error) {
				_, _ = next(msg)
				return nil, nil
			}
		}
		c := startCaller(t, newMemory(t), "single", func(context.Context, placed) error {
			first := calls.Add(1) == 1
			await.Work(time.Second)
			if first {
				return &pgconn.PgError{Code: "40P01"}
			}
			await.Work(time.Second)
			return nil
		}, bus.WithMiddleware(dropErrors), throughPool(8))
		publishOrders(t, c.running, orders(), events, 1)
		await.Virtual(time.Hour)
		if calls.Load() != events {
			t.Errorf("%d of %d events have reached their handler", calls.Load(), events)
		}
	})
}
