package bus_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"go.opentelemetry.io/otel/baggage"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport"
)

func isBad(e fragile) bool { return e.Key == "7" }

func failBad(_ context.Context, e fragile) error {
	if isBad(e) {
		return bus.Permanent(errNoStock)
	}
	return nil
}

func nameBad(ctx context.Context, all []fragile) error {
	failed := make(bus.BatchError)
	for i, e := range all {
		failed[i] = failBad(ctx, e)
	}
	return failed
}

func descending(all []fragile) []fragile {
	slices.SortFunc(all, func(a, b fragile) int { return cmp.Compare(b.Key, a.Key) })
	return all
}

func filtered(all []fragile) []fragile {
	return slices.DeleteFunc(all, func(e fragile) bool { return len(e.Key) > 1 || e.Key < "3" })
}

// fromBadOn returns a handler that calls first for the bad event, and then names it and all events
// after it.
func fromBadOn(first func(context.Context) error, later error) func(context.Context, []fragile) error {
	return func(ctx context.Context, all []fragile) error {
		bad := slices.IndexFunc(all, isBad)
		if bad < 0 {
			return nil
		}
		failed := bus.BatchError{bad: first(ctx)}
		for i := bad + 1; i < len(all); i++ {
			failed[i] = later
		}
		return failed
	}
}

func TestOneEventOfABatchCostsNoOtherAnAttempt(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	type handler = func(context.Context, []fragile) error
	handlers := map[string]handler{
		"panic in decoding": func(context.Context, []fragile) error { return nil },
		"panic":             fromBadOn(func(context.Context) error { panic("no stock") }, nil),
		"Goexit":            fromBadOn(func(context.Context) error { runtime.Goexit(); return nil }, nil),
		"timeout":           fromBadOn(func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }, context.DeadlineExceeded),
		"aborted transaction": fromBadOn(func(context.Context) error { return errNoStock },
			errors.New("current transaction is aborted (SQLSTATE 25P02)")),
		"RetryAfter": func(_ context.Context, all []fragile) error {
			if slices.ContainsFunc(all, isBad) {
				return bus.RetryAfter(errNoStock, time.Minute)
			}
			return nil
		},
	}
	for how, change := range map[string]func([]fragile) []fragile{"sorted": descending, "filtered": filtered} {
		for then, handle := range map[string]handler{"BatchError": nameBad, "Each": bus.Each(failBad)} {
			handlers[how+", "+then] = func(ctx context.Context, all []fragile) error { return handle(ctx, change(all)) }
			handlers[how+" copy, "+then] = func(ctx context.Context, all []fragile) error { return handle(ctx, change(slices.Clone(all))) }
		}
	}
	for name, handle := range handlers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { onlyTheBadEventFails(t, handle, name == "panic in decoding") })
		})
	}
}

func onlyTheBadEventFails(t *testing.T, handle func(context.Context, []fragile) error, panics bool) {
	t.Helper()
	const events = 20
	f, dead, topic := newFlow(t), new(letters), event.NewTopic("orders", fragile{})
	b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithDeadLetters(dead), bus.WithMiddleware(func(next message.HandlerFunc) message.HandlerFunc {
		return func(msg *message.Message) ([]*message.Message, error) {
			if n := middleware.Attempt(msg.Context()); n > 1 && msg.UUID != "7" {
				t.Errorf("event %s has attempt %d", msg.UUID, n)
			}
			return next(msg)
		}
	}))
	bus.HandleBatch(b, topic, "search-index", handle, bus.WithBatchSize(events))
	r := start(t, b)
	for i := range events {
		must(t, b.Publish(t.Context(), topic, fragile{Key: strconv.Itoa(i), Panics: panics && i == 7}))
		synctest.Wait() // so the batch has this order
	}
	await.Virtual(time.Hour)
	must(t, r.stop())
	if handled := f.in.Stats().Handled; handled != events-1 || len(dead.all) != 1 || dead.all[0].ID != "7" {
		t.Errorf("%d handled and %d dead letters, want %d and only that of event 7", handled, len(dead.all), events-1)
	}
}

// Events without a key are recognised by their value. If that is not possible, the batch is divided.
func TestEventsWithoutKeysNeverGetTheContextOfAnother(t *testing.T) {
	t.Parallel()
	for name, parts := range map[string]func([]changed) [][]changed{
		"unchanged": func(all []changed) [][]changed { return [][]changed{all} },
		"reversed":  func(all []changed) [][]changed { slices.Reverse(all); return [][]changed{all} },
		"in parts":  func(all []changed) [][]changed { return slices.Collect(slices.Chunk(all, 1)) },
		"modified":  func(all []changed) [][]changed { all[0].N += 10; return [][]changed{all} },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				b, topic, keys := newBus(t, newMemory(t)), event.NewTopic("things", changed{}), make(map[string]bool)
				each := bus.Each(func(ctx context.Context, e changed) error {
					if env, _ := event.FromContext(ctx); string(env.Data) != fmt.Sprintf(`{"n":%d}`, e.N%10) {
						t.Errorf("event %d has the envelope of %s", e.N, env.Data)
					}
					keys[bus.IdempotencyKey(ctx)] = true
					return nil
				})
				bus.HandleBatch(b, topic, "g", func(ctx context.Context, all []changed) (err error) {
					for _, part := range parts(all) {
						err = errors.Join(err, each(ctx, part))
					}
					return err
				})
				r := start(t, b)
				must(t, b.Publish(t.Context(), topic, changed{1}, changed{2}, changed{2}, changed{3}))
				await.Virtual(time.Second)
				must(t, r.stop())
				if len(keys) != 4 {
					t.Errorf("%d idempotency keys for 4 events", len(keys))
				}
			})
		})
	}
}

func TestABatchHasASpanWithLinksAndTheBaggageOfEachEvent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, handled := newBus(t, newMemory(t), bus.WithTracerProvider(sdktrace.NewTracerProvider()), bus.WithBaggage()), 0
		bus.HandleBatch(b, orders(), "search-index", func(ctx context.Context, all []placed) error {
			links := trace.SpanFromContext(ctx).(sdktrace.ReadOnlySpan).Links()
			contexts, err := bus.Contexts(ctx, all)
			for i, own := range contexts {
				if tenant := baggage.FromContext(own).Member("tenant").Value(); tenant != all[i].PartitionKey() {
					t.Errorf("order %d has the baggage of %q", all[i].OrderID, tenant)
				}
				if links[i].SpanContext.TraceID() != trace.SpanContextFromContext(own).TraceID() {
					t.Errorf("link %d is not to the trace of its event", i)
				}
			}
			handled = len(contexts)
			return err
		}, bus.Ignore[delivered]())
		r := start(t, b)
		for k := range int64(3) {
			bag, err := baggage.Parse(fmt.Sprint("tenant=", k))
			must(t, errors.Join(err, b.Publish(baggage.ContextWithBaggage(t.Context(), bag), orders(), placedEvent(k, 1))))
		}
		await.Virtual(time.Second)
		must(t, r.stop())
		if handled != 3 {
			t.Errorf("the batch had %d events, want 3", handled)
		}
	})
}

func TestALostLeaseCancelsItsBatchAndCostsTheOthersNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tr, dead := newMemory(t), new(letters)
		b := newBus(t, tr, bus.WithDeadLetters(dead), bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 1}))
		var calls, handled atomic.Int64
		bus.HandleBatch(b, orders(), "search-index", func(ctx context.Context, all []placed) error {
			if calls.Add(1) > 1 {
				handled.Add(int64(len(all)))
				return nil
			}
			<-ctx.Done()
			if cause := context.Cause(ctx); !errors.Is(cause, transport.ErrLeaseLost) {
				t.Errorf("the batch ended with %v", cause)
			}
			return bus.BatchError{0: ctx.Err(), 1: ctx.Err(), 2: ctx.Err()}
		}, bus.Ignore[delivered]())
		r := start(t, b)
		publishOrders(t, r, orders(), 3, 1)
		await.Virtual(time.Second)
		tr.ExpireLease("orders", "search-index", "e-1.1")
		await.Virtual(time.Second)
		must(t, r.stop())
		if handled.Load() != 3 || len(dead.all) != 0 {
			t.Errorf("%d handled and %d dead letters, want 3 and none", handled.Load(), len(dead.all))
		}
	})
}

// A batch handler lets more events be in flight. A handler beside it still keeps the limit, and a
// shutdown does not wait for the events and batches that queue for a call.
func TestConcurrencyAndShutdownBesideABatchHandler(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, topic := newBus(t, newMemory(t), bus.WithConcurrency(2), bus.WithBatchWait(time.Hour)), orders()
		var singles, batches atomic.Int32
		bus.Handle(b, topic, "g", func(context.Context, placed) error { singles.Add(1); await.Work(time.Second); return nil })
		bus.HandleBatch(b, topic, "g", func(context.Context, []delivered) error { batches.Add(1); return nil })
		r, began := start(t, b), time.Now()
		must(t, b.Publish(t.Context(), topic, delivered{OrderID: 1000}))
		publishOrders(t, r, topic, 100, 1)
		synctest.Wait()
		must(t, r.stop())
		if singles.Load() != 2 || batches.Load() != 0 || time.Since(began) != time.Second {
			t.Errorf("%d single calls and %d batches in %v, want 2 and none in a second", singles.Load(), batches.Load(), time.Since(began))
		}
	})
}

// Each event changes one of a few rows. Single events never deadlock, but batches do, in one process and
// between two.
func TestBatchesStopDeadlockingEachOther(t *testing.T) {
	t.Parallel()
	for processes := 1; processes <= 2; processes++ {
		t.Run(fmt.Sprint(processes, " processes"), func(t *testing.T) {
			t.Parallel()
			dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) { sellSeats(t, d, processes) })
		})
	}
}

func sellSeats(t *testing.T, d dialecttest.Database, processes int) {
	t.Helper()
	events := testlevel.Size(300, 300, 600)
	f := newFlowOn(t, d.Migrated(t, dialect.SetOutbox, dialect.SetInbox))
	f.tr = newMemory(t)
	dialecttest.Deadlocks(t, f.db)
	var deadlocks atomic.Int64
	var r *running
	for range processes {
		b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 1}), bus.WithBatchSize(10), bus.WithConcurrency(4))
		bus.HandleBatch(b, f.topic, "seats", bus.Each(func(ctx context.Context, e placed) error {
			_, err := inbox.Tx(ctx).ExecContext(ctx, fmt.Sprint("UPDATE seats SET taken = taken + 1 WHERE id = ", 1+e.OrderID/3%2))
			if dialect.TroubleOf(err) == dialect.Deadlock {
				deadlocks.Add(1)
			}
			return err
		}), bus.Ignore[delivered]())
		r = start(t, b)
		stop := r.stop
		t.Cleanup(func() { must(t, stop()) })
	}
	publishOrders(t, r, f.topic, events, 1)
	settled(t, f)
	var taken int
	must(t, f.db.QueryRow("SELECT sum(taken) FROM seats").Scan(&taken))
	t.Logf("%d deadlocks", deadlocks.Load())
	if most := int64(3 * processes * processes); taken != events || deadlocks.Load() > most {
		t.Errorf("%d effects after %d deadlocks, want %d after at most %d", taken, deadlocks.Load(), events, most)
	}
}

func TestAShutdownDoesNotWaitForABatchToFill(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, began := startCaller(t, newMemory(t), "batch", downFor(0, nil), bus.WithBatchWait(time.Hour)), time.Now()
		publishOrders(t, c.running, orders(), 3, 1)
		synctest.Wait()
		if must(t, c.Shutdown(t.Context())); time.Since(began) > time.Second {
			t.Errorf("the shutdown took %v", time.Since(began))
		}
		c.want(t, 0, 0)
	})
}

// After a batch has failed, its events need new permits for their next call.
func TestAShutdownDoesNotWaitForTheRestOfAFailedBatch(t *testing.T) {
	t.Parallel()
	bad := errors.New("bad")
	for name, handle := range map[string]func(context.Context, []placed) error{
		"an error of the batch": func(context.Context, []placed) error { return bad },
		"an index":              func(context.Context, []placed) error { return bus.BatchError{0: bad} },
		"Each": bus.Each(func(_ context.Context, e placed) error {
			if e.OrderID == 2 {
				return bad
			}
			return nil
		}),
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b, called := newBus(t, newMemory(t)), make(chan struct{}, 10)
				bus.HandleBatch(b, orders(), "billing", func(ctx context.Context, all []placed) error {
					called <- struct{}{}
					return handle(ctx, all)
				}, bus.Ignore[delivered](), bus.WithBatchSize(2), bus.WithBatchWait(time.Hour), bus.WithRateLimit(0.1))
				r := start(t, b)
				must(t, b.Publish(t.Context(), orders(), placedEvent(1, 1), placedEvent(2, 1)))
				<-called
				synctest.Wait()
				began := time.Now()
				if err := r.stop(); err != nil || time.Since(began) > time.Second || len(called) > 0 {
					t.Errorf("Run = %v after %v and %d more calls, want nil at once", err, time.Since(began), len(called))
				}
			})
		})
	}
}

// Event 7 is bad, and event 5 fails at first. Their errors are at each other's index, or at the same.
func TestEventsOfABatchDoNotGetEachOthersErrors(t *testing.T) {
	t.Parallel()
	type one = func(context.Context, fragile) error
	for name, handle := range map[string]func(context.Context, []fragile, one) error{
		"a sorted copy": func(ctx context.Context, all []fragile, fn one) error {
			failed := make(bus.BatchError)
			for i, e := range descending(slices.Clone(all)) {
				failed[i] = fn(ctx, e)
			}
			return failed
		},
		"Each for parts": func(ctx context.Context, all []fragile, fn one) (err error) {
			for part := range slices.Chunk(all, 2) {
				err = errors.Join(err, bus.Each(fn)(ctx, part))
			}
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				dead, topic, began := new(letters), event.NewTopic("orders", fragile{}), time.Now()
				b := newBus(t, newMemory(t), bus.WithDeadLetters(dead))
				bus.HandleBatch(b, topic, "g", func(ctx context.Context, all []fragile) error {
					return handle(ctx, all, func(ctx context.Context, e fragile) error {
						if e.Key == "5" && time.Since(began) < time.Second {
							return errDown
						}
						return failBad(ctx, e)
					})
				})
				r := start(t, b)
				for _, key := range []string{"5", "6", "7"} {
					must(t, b.Publish(t.Context(), topic, fragile{Key: key}))
					synctest.Wait()
				}
				await.Virtual(time.Hour)
				if must(t, r.stop()); len(dead.all) != 1 || dead.all[0].ID != "7" {
					t.Errorf("%d dead letters, want only that of event 7", len(dead.all))
				}
			})
		})
	}
}
