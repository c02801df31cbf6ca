package memory_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

func sqs(t *testing.T, opts ...memory.Option) *memory.Transport {
	t.Helper()
	return broker(t, append([]memory.Option{memory.WithStrict(memory.SQS), memory.WithLease(30 * time.Second)}, opts...)...)
}

// The batch is a1, b1, a2, b2, and the handler of a1 fails. b1 and b2 must be handled. a2 must be
// returned to the queue without a handler call, and be delivered after a1.
func TestSQSFailureReturnsOnlyTheRestOfItsKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := sqs(t)
		publish(t, b, "orders", keyed("a", "a1"), keyed("b", "b1"), keyed("a", "a2"), keyed("b", "b2"))
		_, msgs := join(t, b, "orders", "g", 1) // one worker: it receives all four at once
		a1 := expect(t, msgs, "a1")
		d, _ := transport.FromContext(a1.Context())
		d.SetDelay(5 * time.Second)
		a1.Nack()
		expect(t, msgs, "b1").Ack()
		expect(t, msgs, "b2").Ack()
		began := time.Now()
		again := <-msgs
		if waited := time.Since(began); again.UUID != "a1" || deliveries(again) != 2 || waited > 5*time.Second {
			t.Fatalf("got %s, delivery %d, after %v; want a1 after its delay", again.UUID, deliveries(again), waited)
		}
		again.Ack()
		a2 := expect(t, msgs, "a2")
		if deliveries(a2) != 2 {
			t.Errorf("a2 is at delivery %d, want 2: it was received before, and no handler saw it", deliveries(a2))
		}
		a2.Ack()
	})
}

// If a handler takes longer than the lease, the lease is extended and the handler is called only
// once.
func TestSQSLeaseIsRenewedWhileItsHandlerRuns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := sqs(t)
		_, msgs := join(t, b, "orders", "g", 4)
		publish(t, b, "orders", keyed("a", "a1"))
		m := expect(t, msgs, "a1")
		select {
		case again := <-msgs:
			t.Fatalf("%s was run twice", again.UUID)
		case <-m.Context().Done():
			t.Fatalf("context ended: %v", context.Cause(m.Context()))
		case <-time.After(100 * time.Second):
		}
		m.Ack()
		synctest.Wait()
		if n := b.InFlight("orders", "g"); n != 0 {
			t.Errorf("%d left in flight", n)
		}
	})
}

// If the broker refuses to extend a lease, the handler is cancelled. A lease cannot be extended
// beyond twelve hours.
func TestSQSLeaseEndsAfterTwelveHours(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := sqs(t, memory.WithLease(10*time.Minute))
		publish(t, b, "orders", keyed("a", "a1"), keyed("b", "b1"))
		_, msgs := join(t, b, "orders", "g", 1)
		m := expect(t, msgs, "a1") // b1 of the same batch waits for the worker meanwhile
		began := time.Now()
		<-m.Context().Done()
		if held := time.Since(began); held < 11*time.Hour || held > 12*time.Hour {
			t.Errorf("held for %v, want almost 12 hours", held)
		}
		if cause := context.Cause(m.Context()); !errors.Is(cause, transport.ErrLeaseLost) {
			t.Errorf("cause = %v, want ErrLeaseLost", cause)
		}
		for range 2 {
			again := <-msgs
			if deliveries(again) != 2 {
				t.Errorf("%s came at delivery %d, want 2: its lease was lost as well", again.UUID, deliveries(again))
			}
			again.Ack()
		}
	})
}

// When a handler has ended, its lease must not be extended any more, also after a panic, a failed
// ack or an expired receipt.
func TestSQSRenewalsStopWithTheHandler(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		end   func(b *memory.Transport, m *message.Message)
		back  time.Duration // the message must be delivered again within this time
		fails bool
	}{
		"handler panics": {end: func(_ *memory.Transport, m *message.Message) {
			_, err := middleware.Recover()(func(*message.Message) ([]*message.Message, error) { panic("boom") })(m)
			if err == nil {
				panic("no error from a panic")
			}
			m.Nack()
		}},
		"ack fails":       {end: func(_ *memory.Transport, m *message.Message) { m.Ack() }, back: 30 * time.Second, fails: true},
		"receipt expires": {end: func(b *memory.Transport, _ *message.Message) { b.ExpireLease("orders", "g", "a1") }, back: 10 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var failures int
				b := sqs(t, memory.FailAcks(func(string) error {
					if failures++; tc.fails && failures == 1 {
						return errors.New("connection reset")
					}
					return nil
				}))
				sub, msgs := join(t, b, "orders", "g", 1)
				publish(t, b, "orders", keyed("a", "a1"), keyed("a", "a2"))
				m := expect(t, msgs, "a1")
				await.Virtual(45 * time.Second) // the leases of both messages are extended four times
				tc.end(b, m)
				began := time.Now()
				again := <-msgs
				if waited := time.Since(began); again.UUID != "a1" || waited > tc.back {
					t.Fatalf("%s came after %v, want a1 within %v", again.UUID, waited, tc.back)
				}
				again.Ack()
				expect(t, msgs, "a2").Ack()
				synctest.Wait()
				if n := b.InFlight("orders", "g"); n != 0 {
					t.Errorf("%d left in flight", n)
				}
				closeAll(t, sub)
			})
		})
	}
}

// Two members handle messages for five seconds each. One call receives ten messages with a lease of
// thirty seconds, so the last ones wait longer than the lease. Each must be handled once, in order.
func TestSQSBatchIsRenewedWhileItWaits(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := sqs(t)
		for i := range 20 {
			publish(t, b, "orders", keyed(fmt.Sprint("k", i%2), fmt.Sprintf("%d", i)))
		}
		var mu sync.Mutex
		seen := make(map[string][]string)
		for range 2 {
			_, msgs := join(t, b, "orders", "g", 1)
			go func() {
				for m := range msgs {
					await.Work(5 * time.Second) // a handler's work
					mu.Lock()
					seen[transport.Key(m)] = append(seen[transport.Key(m)], m.UUID)
					mu.Unlock()
					if deliveries(m) != 1 {
						t.Errorf("%s is at delivery %d", m.UUID, deliveries(m))
					}
					m.Ack()
				}
			}()
		}
		await.Virtual(2 * time.Minute)
		mu.Lock()
		defer mu.Unlock()
		if got := fmt.Sprint(seen); got != "map[k0:[0 2 4 6 8 10 12 14 16 18] k1:[1 3 5 7 9 11 13 15 17 19]]" {
			t.Errorf("handled %v", got)
		}
	})
}

func TestSQSDelayIsInWholeSecondsAndEndsTwelveHoursAfterTheReceive(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := sqs(t)
		_, msgs := join(t, b, "orders", "g", 1)
		publish(t, b, "orders", keyed("a", "a1"))
		for _, tc := range []struct{ held, asked, want time.Duration }{
			{0, 300 * time.Millisecond, time.Second},
			{0, 13 * time.Hour, 12 * time.Hour},
			{time.Hour, 12 * time.Hour, 11 * time.Hour},
		} {
			m := <-msgs
			await.Virtual(tc.held)
			d, _ := transport.FromContext(m.Context())
			d.SetDelay(tc.asked)
			nacked := time.Now()
			m.Nack()
			m = <-msgs
			if waited := time.Since(nacked); waited != tc.want {
				t.Errorf("held for %v, asked for %v: came after %v, want %v", tc.held, tc.asked, waited, tc.want)
			}
			m.Nack()
		}
		(<-msgs).Ack()
	})
}

func TestSQSAcceptsAnIdOnceInFiveMinutesEvenAfterItsAck(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := sqs(t)
		_, msgs := join(t, b, "orders", "g", 1)
		publish(t, b, "orders", keyed("a", "a1"))
		expect(t, msgs, "a1").Ack()
		await.Virtual(4*time.Minute + 50*time.Second)
		publish(t, b, "orders", keyed("b", "a1")) // the same id in another message group
		if m := receive(msgs); m != nil {
			t.Fatalf("%s was accepted twice", m.UUID)
		}
		await.Virtual(10 * time.Second)
		publish(t, b, "orders", keyed("a", "a1"))
		expect(t, msgs, "a1").Ack()
	})
}

// The mode must accept the same messages as the SQS transport, which can send binary data and
// hashes long keys.
func TestSQSAcceptsTheMessagesOfTheRealTransport(t *testing.T) {
	t.Parallel()
	b := sqs(t)
	publish(t, b, "orders", message.NewMessage("binary", bytes.Repeat([]byte{0xff}, 900_000)), keyed(strings.Repeat("k", 129), "long key"))
	err := b.Publisher().Publish("orders", message.NewMessage("large", make([]byte, 1<<20)))
	if !errors.Is(err, transport.ErrTooLarge) {
		t.Errorf("a payload of 1 MiB leaves no room for attributes: %v", err)
	}
}

// The batch of a crashed member is delivered again after its visibility timeout, not earlier.
func TestSQSBatchOfACrashedMemberReturnsAfterItsLease(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := sqs(t)
		publish(t, b, "orders", keyed("a", "a1"), keyed("b", "b1"))
		_, dying := join(t, b, "orders", "g", 1)
		expect(t, dying, "a1")
		began := time.Now()
		b.Crash("g")
		_, msgs := join(t, b, "orders", "g", 1)
		for range 2 {
			m := <-msgs
			if waited := time.Since(began); waited < 29*time.Second || waited > 30*time.Second || deliveries(m) != 2 {
				t.Errorf("%s came after %v, delivery %d", m.UUID, waited, deliveries(m))
			}
			m.Ack()
		}
	})
}
