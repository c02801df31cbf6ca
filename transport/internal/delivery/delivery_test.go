package delivery_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/crash"
	"github.com/seambus/seambus/internal/db/failover"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/delivery"
)

// broker is a source that records the calls of its methods, in order.
type broker struct {
	messages chan *claim
	flushErr error

	mu   sync.Mutex
	told []string
}

func (b *broker) tellf(format string, args ...any) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.told = append(b.told, fmt.Sprintf(format, args...))
}

// want compares the calls since the last want.
func (b *broker) want(t *testing.T, want ...string) {
	t.Helper()
	synctest.Wait()
	b.mu.Lock()
	defer b.mu.Unlock()
	if !slices.Equal(b.told, want) {
		t.Errorf("the broker got the calls %q, want %q", b.told, want)
	}
	b.told = nil
}

func (b *broker) Next(ctx context.Context) (delivery.Claim, error) {
	select {
	case c := <-b.messages: // like real brokers it ignores ctx while there are messages
		return c, nil
	default:
	}
	select {
	case c := <-b.messages:
		return c, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (b *broker) Flush(context.Context) error {
	b.tellf("flush")
	return b.flushErr
}

// Leave takes a second, like a real broker.
func (b *broker) Leave() {
	await.Work(time.Second)
	b.tellf("leave")
}

func (b *broker) Crash() { b.tellf("crash") }

// claim is a message of a broker.
type claim struct {
	broker *broker
	id     string
	lost   bool // whether the lease is lost before the message is delivered
}

func (c *claim) Message(d *transport.Delivery) *message.Message {
	d.Key, d.Partition, d.Deliveries = "key of "+c.id, 3, 2
	return message.NewMessage(c.id, nil)
}

func (c *claim) Begin() bool { return !c.lost }

func (c *claim) Ack() { c.broker.tellf("ack %s", c.id) }

func (c *claim) Nack(delay time.Duration) { c.broker.tellf("nack %s %s", c.id, delay) }
func (c *claim) Return(cause error)       { c.broker.tellf("return %s: %v", c.id, cause) }

func is(id string) func(delivery.Claim) bool {
	return func(c delivery.Claim) bool { return c.(*claim).id == id }
}

// stand has a broker and a subscription with two workers.
type stand struct {
	*broker
	member *delivery.Subscriber
	sub    *delivery.Subscription
	out    <-chan *message.Message
	log    strings.Builder
}

// run runs a test in a synctest bubble. The test fails if a goroutine does not end.
func run(t *testing.T, test func(t *testing.T, s *stand)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := open(t, t.Context())
		test(t, s)
		s.member.Close()
	})
}

func open(t *testing.T, ctx context.Context) *stand {
	t.Helper()
	s := &stand{broker: &broker{messages: make(chan *claim, 100)}}
	cfg := transport.SubscriberConfig{Group: "g", Concurrency: 2}
	var err error
	s.member, err = delivery.NewSubscribers("fake", slog.New(slog.NewTextHandler(&s.log, nil))).New(cfg, func(_ context.Context, sub *delivery.Subscription) (delivery.Source, error) {
		s.sub = sub
		return s.broker, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if s.out, err = s.member.Subscribe(ctx, "orders"); err != nil {
		t.Fatal(err)
	}
	return s
}

// send makes the broker deliver messages with these ids, in this order, to free workers.
func (s *stand) send(ids ...string) {
	for _, id := range ids {
		s.messages <- &claim{broker: s.broker, id: id}
		synctest.Wait()
	}
}

// receive returns the next message and fails the test if it has another id.
func (s *stand) receive(t *testing.T, id string) *message.Message {
	t.Helper()
	select {
	case m, open := <-s.out:
		if !open || m.UUID != id {
			t.Fatalf("received %v, want %s", m, id)
		}
		return m
	case <-time.After(time.Hour):
		t.Fatalf("%s is not delivered", id)
		return nil
	}
}

// nothing fails the test if a message is delivered.
func (s *stand) nothing(t *testing.T) {
	t.Helper()
	synctest.Wait()
	select {
	case m, open := <-s.out:
		if open {
			t.Errorf("%s is delivered", m.UUID)
		}
	default:
	}
}

func wantCause(t *testing.T, m *message.Message, want error) {
	t.Helper()
	if cause := context.Cause(m.Context()); !errors.Is(cause, want) {
		t.Errorf("context of %s ended with %v, want %v", m.UUID, cause, want)
	}
}

func TestAcksAndNacksReachTheBroker(t *testing.T) {
	run(t, func(t *testing.T, s *stand) {
		s.send("a", "b")
		first := s.receive(t, "a")
		d, ok := transport.FromContext(first.Context())
		if !ok || d.Topic != "orders" || d.Group != "g" || d.Key != "key of a" || d.Partition != 3 || d.Deliveries != 2 {
			t.Errorf("delivery = %+v", d)
		}
		s.want(t)
		first.Ack()
		s.want(t, "ack a")
		wantCause(t, first, context.Canceled)

		second := s.receive(t, "b")
		d, _ = transport.FromContext(second.Context())
		d.SetDelay(time.Minute)
		second.Nack()
		s.want(t, "nack b 1m0s")
	})
}

func TestOnlyAsManyMessagesAreInFlightAsThereAreWorkers(t *testing.T) {
	run(t, func(t *testing.T, s *stand) {
		s.send("a", "b", "c")
		first := s.receive(t, "a")
		s.receive(t, "b").Nack()
		s.receive(t, "c")
		s.send("d")
		s.nothing(t)
		first.Ack()
		s.receive(t, "d")
	})
}

var fence = new(failover.Fence)

func (*claim) Fence() *failover.Fence { return fence }

// Without it, a handler could commit an event although a failover has lost the effect of an earlier one.
func TestAMessageHasTheFenceOfItsClaim(t *testing.T) {
	run(t, func(t *testing.T, s *stand) {
		s.send("a")
		msg := s.receive(t, "a")
		if got := msg.Context().Value(failover.Delivered); got != fence {
			t.Errorf("the fence is %v", got)
		}
		msg.Ack()
	})
}

func TestMessageThatWasLostBeforeItsDeliveryIsSkipped(t *testing.T) {
	run(t, func(t *testing.T, s *stand) {
		s.messages <- &claim{broker: s.broker, id: "lost", lost: true}
		s.send("a")
		s.receive(t, "a").Ack()
		s.want(t, "ack a")
	})
}

func TestRevokedMessageEndsAndItsAckIsIgnored(t *testing.T) {
	run(t, func(t *testing.T, s *stand) {
		s.send("a", "b")
		revoked, kept := s.receive(t, "a"), s.receive(t, "b")
		s.sub.Revoke(transport.ErrLeaseLost, is("a"))
		s.want(t, "return a: lease lost")
		wantCause(t, revoked, transport.ErrLeaseLost)
		revoked.Ack()
		s.want(t)
		if err := kept.Context().Err(); err != nil {
			t.Errorf("the context of the other message ended: %v", err)
		}
		s.send("c") // the worker that is free again gets it
		s.receive(t, "c").Ack()
		s.want(t, "ack c")
		kept.Ack()
		s.want(t, "ack b")
	})
}

// The worker has not noticed the revocation yet when the ack arrives. It would choose one of the two at
// random, so the test repeats this.
func TestAckRightAfterARevocationIsIgnored(t *testing.T) {
	run(t, func(t *testing.T, s *stand) {
		for range 50 {
			s.send("a")
			revoked := s.receive(t, "a")
			s.sub.Revoke(transport.ErrLeaseLost, is("a"))
			revoked.Ack()
			s.want(t, "return a: lease lost")
		}
	})
}

func TestAckCountsAfterTheContextWasCancelled(t *testing.T) {
	run(t, func(t *testing.T, s *stand) {
		s.send("a")
		m := s.receive(t, "a")
		s.sub.CancelContexts(transport.ErrLeaseLost, is("a"))
		wantCause(t, m, transport.ErrLeaseLost)
		s.want(t)
		m.Ack()
		s.want(t, "ack a")
	})
}

func TestDrainWaitsForHandlersAndReturnsOtherMessages(t *testing.T) {
	run(t, func(t *testing.T, s *stand) {
		s.send("a", "b") // b stays in the channel
		running := s.receive(t, "a")
		drained := make(chan error)
		go func() { drained <- s.member.Drain(t.Context()) }()
		s.want(t, "return b: shutting down")
		s.nothing(t)
		if err := running.Context().Err(); err != nil {
			t.Errorf("the context of a running handler ended: %v", err)
		}
		running.Ack()
		if err := <-drained; err != nil {
			t.Error(err)
		}
		s.want(t, "ack a", "flush")
		s.member.Close()
		s.want(t, "leave")
	})
}

func TestFailedLastCommitIsOnlyLogged(t *testing.T) {
	run(t, func(t *testing.T, s *stand) {
		s.flushErr = errors.New("broker is away")
		s.send("a")
		s.receive(t, "a").Ack()
		err := s.member.Drain(t.Context())
		const want = `WARN msg="last commit failed, some events may be delivered again" topic=orders group=g error="broker is away"`
		if err != nil || !strings.Contains(s.log.String(), want) {
			t.Errorf("Drain = %v, and the log has %q", err, &s.log)
		}
	})
}

func TestDrainAfterItsDeadlineReturnsTheRestAndAnError(t *testing.T) {
	run(t, func(t *testing.T, s *stand) {
		s.flushErr = errors.New("broker is away")
		s.send("a", "b")
		left := s.receive(t, "a")
		s.receive(t, "b")
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		err := s.member.Drain(ctx)
		if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(s.log.String(), "broker is away") ||
			!strings.Contains(err.Error(), `fake: drain "orders" as "g": 2 left in flight`) {
			t.Errorf("Drain = %v", err)
		}
		wantCause(t, left, transport.ErrShutdown)
		s.mu.Lock()
		slices.Sort(s.told[:2])
		s.mu.Unlock()
		s.want(t, "return a: shutting down", "return b: shutting down", "flush")
	})
}

func TestCloseCountsAcksThatNoWorkerHasNoticed(t *testing.T) {
	t.Parallel()
	for range 100 { // repeated, because the worker may notice the ack or the shutdown first
		synctest.Test(t, func(t *testing.T) {
			s := open(t, t.Context())
			s.send("a", "b")
			a, b := s.receive(t, "a"), s.receive(t, "b")
			a.Ack()
			b.Nack()
			s.member.Close()
			s.mu.Lock()
			slices.Sort(s.told)
			s.mu.Unlock()
			s.want(t, "ack a", "leave", "nack b 0s")
		})
	}
}

func TestClosedChannelHasNoMessageLeft(t *testing.T) {
	run(t, func(t *testing.T, s *stand) {
		s.send("a", "b") // both are in the channel
		s.member.Close()
		if m, open := <-s.out; open {
			t.Errorf("received %s", m.UUID)
		}
	})
}

func TestEndOfSubscribesContextClosesTheSubscription(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		s := open(t, ctx)
		s.send("a")
		m := s.receive(t, "a")
		cancel()
		s.want(t, "return a: shutting down")
		wantCause(t, m, transport.ErrShutdown)
		s.member.Close() // waits until the subscription, which is ending, has ended
		s.want(t, "leave")
		if _, open := <-s.out; open {
			t.Error("the channel is open")
		}
	})
}

func TestCrashedMemberCallsTheBrokerNoMore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dies := errors.New("killed")
		s := open(t, crash.With(t.Context(), func(_ context.Context, p crash.Point) error {
			if p == crash.Acked {
				return dies
			}
			return nil
		}))
		s.send("a", "b")
		a, b := s.receive(t, "a"), s.receive(t, "b")
		a.Ack()
		s.want(t, "ack a", "crash", "return b: member crashed")
		wantCause(t, b, delivery.ErrCrashed)
		s.send("c")
		s.nothing(t)
		s.member.Close()
	})
}

func TestCloseEndsASubscribeThatIsStillOpening(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		members := delivery.NewSubscribers("fake", nil)
		never := func(ctx context.Context, _ *delivery.Subscription) (delivery.Source, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		member, err := members.New(transport.SubscriberConfig{Group: "g"}, never)
		if err != nil {
			t.Fatal(err)
		}
		failed := make(chan error, 1)
		go func() {
			_, err := member.Subscribe(t.Context(), "orders")
			failed <- err
		}()
		synctest.Wait()
		members.Close()
		if err := <-failed; !errors.Is(err, transport.ErrClosed) {
			t.Errorf("Subscribe = %v, want ErrClosed", err)
		}
		if _, err := member.Subscribe(t.Context(), "orders"); !errors.Is(err, transport.ErrClosed) {
			t.Errorf("Subscribe of a closed subscriber = %v", err)
		}
		_, err = members.New(transport.SubscriberConfig{Concurrency: -1}, never)
		if !errors.Is(err, transport.ErrClosed) || !strings.Contains(err.Error(), "group is empty") || !strings.Contains(err.Error(), "concurrency is -1") {
			t.Errorf("New of a closed transport = %v, want every problem", err)
		}
		if left := members.List(); len(left) > 0 {
			t.Errorf("%d subscribers are left", len(left))
		}
	})
}
