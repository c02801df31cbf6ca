package transporttest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"go.uber.org/goleak"

	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/transporttest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// faulty is the memory transport with one kind of fault.
type faulty struct {
	*memory.Transport
	pub    func(message.Publisher) message.Publisher
	member func(transport.Subscriber) transport.Subscriber
	lag    func(int64) int64
}

func (f *faulty) Publisher() message.Publisher {
	if f.pub == nil {
		return f.Transport.Publisher()
	}
	return f.pub(f.Transport.Publisher())
}

func (f *faulty) Subscriber(cfg transport.SubscriberConfig) (transport.Subscriber, error) {
	s, err := f.Transport.Subscriber(cfg)
	if err == nil && f.member != nil {
		s = f.member(s)
	}
	return s, err
}

type publishFunc func(topic string, msgs ...*message.Message) error

func (p publishFunc) Publish(topic string, msgs ...*message.Message) error { return p(topic, msgs...) }
func (publishFunc) Close() error                                           { return nil }

func (f *faulty) Lag(ctx context.Context, topic, group string) (int64, error) {
	n, err := f.Transport.Lag(ctx, topic, group)
	if f.lag != nil {
		n = f.lag(n)
	}
	return n, err
}

// relayed is a member that changes messages between the broker and the handler.
type relayed struct {
	transport.Subscriber
	through func(ctx context.Context, in <-chan *message.Message, out chan<- *message.Message)
}

func (r relayed) Subscribe(ctx context.Context, topic string) (<-chan *message.Message, error) {
	in, err := r.Subscriber.Subscribe(ctx, topic)
	if err != nil {
		return nil, err
	}
	out := make(chan *message.Message)
	go r.through(ctx, in, out) // out is never closed, because a case ends when its context ends
	return out, nil
}

// Each fault must make the case fail that checks the broken promise.
func TestBrokenTransportsFailTheRightCase(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		fault  string
		caught string // name of the case that fails
		says   string
		make   func(*memory.Transport) *faulty
	}{
		{"loses", "order per key with 16 publishers at the same time", "lost", loses},
		{"reorders", "order per key with 16 publishers at the same time", "reordered", reorders},
		{"repeats forever", "a message that failed once is not delivered again after its ack", "again after its ack", repeats},
		{"ignores leases", "a lost lease cancels the handler and ignores its ack", "context of a lost lease", ignoresLeases},
		{"lets later events pass a nack", "a nacked message is delivered again before later messages of its key, and other keys continue", "", dropsNacks},
		{"delivers keys one after the other", "messages of different keys are delivered at the same time", "in flight at once", serial},
		{"swallows publish errors", "a failed publish names the failed messages and no later message of their keys is sent", "PublishError", swallows},
		{"blames all messages of a call", "a message fails for good only if it is refused alone", "m0", blamesAll},
		{"ignores the publisher's context", "a publish whose context has ended is refused", "want context", ignoresContext},
		{"changes headers", "bytes and headers arrive unchanged", "header", dropsEmpty},
		{"forgets delays", "a nacked message is delivered again after its delay", "no sooner than", forgetsDelays},
		{"counts no deliveries", "deliveries are counted", "want 2", forgetsDelays},
		{"forgets delays, in the script", scriptCase, "too soon", forgetsDelays},
		{"lets later events pass a nack, in the script", scriptCase, "failure script", dropsNacks},
		{"changes headers, in the script", scriptCase, "failure script", dropsDead},
		{"leaves out of the lag what a handler has", "the lag is the number of messages that a group has not finished", "is 2", countsTooFew},
		{"settles what no group has seen", "a message is settled when every group has acknowledged it", "settled while", settlesEarly},
	} {
		t.Run(tc.fault, func(t *testing.T) {
			t.Parallel()
			h := transporttest.Harness{
				Unit: time.Second,
				Open: func(_ context.Context, first transport.Transport) (transport.Transport, error) {
					if first != nil {
						return first, nil
					}
					return tc.make(memory.New(memory.WithLimits(transport.Limits{MessageBytes: 10_000}))), nil
				},
				ExpireLease: func(transport.Transport, string, string, string) error { return nil }, // the handler does not learn that its lease has ended
			}
			synctest.Test(t, func(t *testing.T) {
				err := transporttest.Check(t.Context(), h, caseNamed(t, tc.caught))
				if err == nil || !strings.Contains(err.Error(), tc.says) {
					t.Errorf("case %q gave %v, want an error that says %q", tc.caught, err, tc.says)
				}
			})
		})
	}
}

// backwards shows the messages that it has published, the last one first.
type backwards struct {
	*memory.Transport
	published []*message.Message
}

func (b *backwards) Publisher() message.Publisher {
	return publishFunc(func(topic string, msgs ...*message.Message) error {
		b.published = append(b.published, msgs...)
		return b.Transport.Publisher().Publish(topic, msgs...)
	})
}

func (b *backwards) Peek(_ context.Context, _, _ string, see func(*message.Message)) error {
	for _, msg := range slices.Backward(b.published) {
		see(msg)
	}
	return nil
}

func TestAPeekInAnotherOrderIsCaught(t *testing.T) {
	t.Parallel()
	c := caseNamed(t, "a peek shows the waiting messages of a key in the order of their delivery")
	synctest.Test(t, func(t *testing.T) {
		h := memoryHarness(func() transport.Transport { return &backwards{Transport: memory.New()} })
		if err := transporttest.Check(t.Context(), h, c); err == nil || !strings.Contains(err.Error(), "Peek shows") {
			t.Errorf("got %v, want an error about Peek", err)
		}
	})
}

// If a call never returns, its case must fail and name the call, and the test binary must still
// end.
func TestTransportThatHangsIsCaught(t *testing.T) {
	t.Parallel()
	for call, c := range map[string]transporttest.Case{
		"publish": caseNamed(t, "a delivery has its topic and group and key"),
		"close":   caseNamed(t, "close may be called twice, by several goroutines, and before subscribing"),
		"drain":   caseNamed(t, "drain lets handlers finish and receives no new messages"),
	} {
		synctest.Test(t, func(t *testing.T) {
			stuck := make(chan struct{})
			defer close(stuck)
			h := memoryHarness(func() transport.Transport { return hangsIn(call, stuck) })
			if err := transporttest.Check(t.Context(), h, c); err == nil || !strings.Contains(err.Error(), "hangs") {
				t.Errorf("%s: gave %v", call, err)
			}
		})
	}
}

// hangsIn returns a transport in which one call waits until stuck is closed.
func hangsIn(call string, stuck chan struct{}) *faulty {
	return &faulty{
		Transport: memory.New(),
		pub: func(p message.Publisher) message.Publisher {
			return publishFunc(func(topic string, msgs ...*message.Message) error {
				if call == "publish" {
					<-stuck
				}
				return p.Publish(topic, msgs...)
			})
		},
		member: func(s transport.Subscriber) transport.Subscriber { return stuckMember{s, call, stuck} },
	}
}

// stuckMember has one method that never returns.
type stuckMember struct {
	transport.Subscriber
	call  string
	stuck chan struct{}
}

func (m stuckMember) Drain(ctx context.Context) error {
	if m.call == "drain" {
		<-m.stuck
	}
	return m.Subscriber.Drain(ctx)
}

func (m stuckMember) Close() error {
	if m.call == "close" {
		<-m.stuck
	}
	return m.Subscriber.Close()
}

// If a transport declares limits for keys and headers, the suite must test both limits.
func TestDeclaredLimitsThatAreNotAppliedFailTheSuite(t *testing.T) {
	t.Parallel()
	for want, limits := range map[string]transport.Limits{
		"partition key bytes": {MessageBytes: 10_000, KeyBytes: 64},
		"headers":             {MessageBytes: 10_000, Headers: 20},
	} {
		h := memoryHarness(func() transport.Transport {
			return overstated{memory.New(memory.WithLimits(transport.Limits{MessageBytes: 10_000})), limits}
		}, transporttest.Limits)
		synctest.Test(t, func(t *testing.T) {
			err := transporttest.Check(t.Context(), h, caseNamed(t, "the largest message arrives and a larger one is refused with an error that names the limit"))
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("gave %v, want an error that says %q", err, want)
			}
		})
	}
}

// overstated declares limits, but accepts messages that exceed them.
type overstated struct {
	*memory.Transport
	limits transport.Limits
}

func (o overstated) Capabilities() transport.Capabilities {
	caps := o.Transport.Capabilities()
	caps.Limits = o.limits
	return caps
}

func caseNamed(t *testing.T, name string) transporttest.Case {
	t.Helper()
	for _, c := range transporttest.Cases() {
		if c.Name == name {
			return c
		}
	}
	t.Fatalf("no case %q", name)
	return transporttest.Case{}
}

func loses(b *memory.Transport) *faulty {
	return &faulty{Transport: b, pub: func(p message.Publisher) message.Publisher {
		return publishFunc(func(topic string, msgs ...*message.Message) error {
			if msgs[0].UUID == fmt.Sprint("3/", transporttest.PerPublisher()-1) { // the last message of a key: no gap in the numbers shows that it is lost
				return nil
			}
			return p.Publish(topic, msgs...)
		})
	}}
}

func reorders(b *memory.Transport) *faulty {
	var mu sync.Mutex
	kept := make(map[string]*message.Message)
	return &faulty{Transport: b, pub: func(p message.Publisher) message.Publisher {
		return publishFunc(func(topic string, msgs ...*message.Message) error {
			mu.Lock()
			defer mu.Unlock()
			for _, m := range msgs {
				if _, n, _ := strings.Cut(m.UUID, "/"); n == "7" {
					kept[transport.Key(m)] = m
					continue
				}
				if err := p.Publish(topic, m); err != nil {
					return err
				}
				if late := kept[transport.Key(m)]; late != nil {
					delete(kept, transport.Key(m))
					if err := p.Publish(topic, late); err != nil {
						return err
					}
				}
			}
			return nil
		})
	}}
}

func repeats(b *memory.Transport) *faulty {
	return &faulty{Transport: b, member: func(s transport.Subscriber) transport.Subscriber {
		return relayed{s, func(ctx context.Context, in <-chan *message.Message, out chan<- *message.Message) {
			for m := range in {
				for range 5 {
					again := m.CopyWithContext()
					if !handOver(ctx, out, again) {
						return
					}
				}
				m.Ack()
			}
		}}
	}}
}

func lingers(b *memory.Transport) *faulty {
	return &faulty{Transport: b, member: func(s transport.Subscriber) transport.Subscriber { return lingering{s} }}
}

// lingering waits for its broker after the deadline of its drain.
type lingering struct{ transport.Subscriber }

func (l lingering) Drain(ctx context.Context) error {
	defer await.Work(10 * time.Second)
	return l.Subscriber.Drain(ctx)
}

func ignoresLeases(b *memory.Transport) *faulty { return &faulty{Transport: b} }

func dropsNacks(b *memory.Transport) *faulty {
	return &faulty{Transport: b, member: func(s transport.Subscriber) transport.Subscriber {
		return relayed{s, func(ctx context.Context, in <-chan *message.Message, out chan<- *message.Message) {
			for m := range in {
				c := m.CopyWithContext()
				go func() {
					if handOver(ctx, out, c) {
						m.Ack()
					}
				}()
			}
		}}
	}}
}

// handOver delivers m and waits for its ack or nack. It returns false if ctx ends before.
func handOver(ctx context.Context, out chan<- *message.Message, m *message.Message) bool {
	select {
	case out <- m:
	case <-ctx.Done():
		return false
	}
	select {
	case <-m.Acked():
	case <-m.Nacked():
	case <-ctx.Done():
		return false
	}
	return true
}

func serial(b *memory.Transport) *faulty {
	return &faulty{Transport: b, member: func(s transport.Subscriber) transport.Subscriber {
		return relayed{s, func(ctx context.Context, in <-chan *message.Message, out chan<- *message.Message) {
			for m := range in {
				if !handOver(ctx, out, m) {
					return
				}
			}
		}}
	}}
}

func swallows(b *memory.Transport) *faulty {
	return &faulty{Transport: b, pub: func(p message.Publisher) message.Publisher {
		return publishFunc(func(topic string, msgs ...*message.Message) error {
			_ = p.Publish(topic, msgs...)
			return nil
		})
	}}
}

func blamesAll(b *memory.Transport) *faulty {
	return &faulty{Transport: b, pub: func(p message.Publisher) message.Publisher {
		return publishFunc(func(topic string, msgs ...*message.Message) error {
			if p.Publish(topic, msgs...) != nil {
				return transport.ErrTooLarge
			}
			return nil
		})
	}}
}

func ignoresContext(b *memory.Transport) *faulty {
	return &faulty{Transport: b, pub: func(p message.Publisher) message.Publisher {
		return publishFunc(func(topic string, msgs ...*message.Message) error {
			for i, m := range msgs {
				msgs[i] = m.Copy()
			}
			return p.Publish(topic, msgs...)
		})
	}}
}

func dropsEmpty(b *memory.Transport) *faulty {
	return &faulty{Transport: b, pub: func(p message.Publisher) message.Publisher {
		return publishFunc(func(topic string, msgs ...*message.Message) error {
			for _, m := range msgs {
				for k, v := range m.Metadata {
					if v == "" {
						delete(m.Metadata, k)
					}
				}
			}
			return p.Publish(topic, msgs...)
		})
	}}
}

// forgetsDelays delivers copies of messages with a new delivery, so their delay and number of
// deliveries are lost.
func forgetsDelays(b *memory.Transport) *faulty {
	return &faulty{Transport: b, member: func(s transport.Subscriber) transport.Subscriber {
		return relayed{s, func(ctx context.Context, in <-chan *message.Message, out chan<- *message.Message) {
			for m := range in {
				d, _ := transport.FromContext(m.Context())
				c := m.Copy()
				c.SetContext(transport.WithDelivery(m.Context(), &transport.Delivery{
					Topic: d.Topic, Group: d.Group, Key: d.Key, Partition: -1, Deliveries: 1,
				}))
				go func() {
					if !handOver(ctx, out, c) {
						return
					}
					select {
					case <-c.Acked():
						m.Ack()
					default:
						m.Nack()
					}
				}()
			}
		}}
	}}
}

// dropsDead removes the class from dead letters.
func dropsDead(b *memory.Transport) *faulty {
	return &faulty{Transport: b, pub: func(p message.Publisher) message.Publisher {
		return publishFunc(func(topic string, msgs ...*message.Message) error {
			for _, m := range msgs {
				delete(m.Metadata, header.DeadClass)
			}
			return p.Publish(topic, msgs...)
		})
	}}
}

func settlesEarly(b *memory.Transport) *faulty {
	return &faulty{Transport: b, pub: func(p message.Publisher) message.Publisher {
		return publishFunc(func(topic string, msgs ...*message.Message) error {
			for i, m := range msgs {
				if fn := transport.Settled(m.Context()); fn != nil {
					fn()
					msgs[i] = m.Copy()
				}
			}
			return p.Publish(topic, msgs...)
		})
	}}
}

func countsTooFew(b *memory.Transport) *faulty {
	return &faulty{Transport: b, lag: func(n int64) int64 { return max(n-1, 0) }}
}

// skipsNothing accepts BeginWithNew, and begins with the oldest message all the same.
type skipsNothing struct{ *memory.Transport }

func (skipsNothing) BeginWithNew(context.Context, string, string) (time.Time, error) {
	return time.Now(), nil
}

// plainTransport has only the methods that each transport needs.
type plainTransport struct{ transport.Transport }

const scriptCase = "the failure script produces the same trace as on other transports"

func memoryHarness(make func() transport.Transport, declares ...transporttest.Feature) transporttest.Harness {
	return transporttest.Harness{
		Unit: time.Second, Declares: declares,
		Open: func(_ context.Context, first transport.Transport) (transport.Transport, error) {
			if first != nil {
				return first, nil
			}
			return make(), nil
		},
		ExpireLease: func(transport.Transport, string, string, string) error { return nil },
		Crash:       func(transport.Transport, string) error { return nil },
		Restart:     func(context.Context) error { return errors.New("cannot be restarted") },
		Disconnect:  func(transport.Transport) func() { return func() {} },
	}
}

func TestInvalidHarnessIsRefused(t *testing.T) {
	t.Parallel()
	err := transporttest.Validate(transporttest.Harness{Declares: []transporttest.Feature{
		transporttest.Leases, transporttest.Restart, transporttest.Crash, "telepathy",
	}})
	for _, want := range []string{`"leases"`, `"restart"`, `"crash"`, `"telepathy"`, "Open is nil"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error lacks %s: %v", want, err)
		}
	}
}

// If a harness declares a capability that the transport lacks, the suite must fail and name the
// capability.
func TestMissingDeclaredCapabilityFailsTheSuite(t *testing.T) {
	t.Parallel()
	plain := func() transport.Transport { return memory.New() }
	broken := func(fault func(*memory.Transport) *faulty) func() transport.Transport {
		return func() transport.Transport { return fault(memory.New()) }
	}
	lacking := map[transporttest.Feature]func() transport.Transport{
		transporttest.Bytes:      broken(dropsEmpty),
		transporttest.Delay:      broken(forgetsDelays),
		transporttest.Deliveries: broken(forgetsDelays),
		transporttest.Leases:     plain, // its harness cannot end a lease
		transporttest.Crash:      plain,
		transporttest.Restart:    plain,
		transporttest.Outage:     broken(lingers),
		transporttest.Settled:    broken(settlesEarly),
		transporttest.Limits:     plain,
		transporttest.Lag:        func() transport.Transport { return plainTransport{memory.New()} },
		transporttest.Beginning:  func() transport.Transport { return skipsNothing{memory.New()} },
	}
	tested := make(map[transporttest.Feature]bool)
	for _, c := range transporttest.Cases() {
		if c.Needs == "" {
			continue
		}
		tested[c.Needs] = true
		t.Run(c.Name, func(t *testing.T) {
			t.Parallel()
			h := memoryHarness(lacking[c.Needs], c.Needs)
			h.Bubble = true
			synctest.Test(t, func(t *testing.T) {
				err := transporttest.Check(t.Context(), h, c)
				if want := fmt.Sprintf("capability %q", c.Needs); err == nil || !strings.Contains(err.Error(), want) {
					t.Errorf("gave %v, want an error that says %s", err, want)
				}
			})
		})
	}
	for _, f := range transporttest.Features() {
		if !tested[f] {
			t.Errorf("no case needs capability %q", f)
		}
	}
}

// If a transport has a capability that the harness does not declare, the suite must fail. Otherwise
// its cases would be skipped without a message.
func TestUndeclaredCapabilityFailsTheSuite(t *testing.T) {
	t.Parallel()
	limited := func() transport.Transport { return memory.New(memory.WithStrict(memory.SQS)) }
	c := caseNamed(t, "the harness declares the capabilities of the transport")
	synctest.Test(t, func(t *testing.T) {
		err := transporttest.Check(t.Context(), memoryHarness(limited), c)
		for _, want := range []string{`capability "limits"`, `capability "settled"`, `capability "lag"`} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("error lacks %s: %v", want, err)
			}
		}
		if err := transporttest.Check(t.Context(), memoryHarness(limited, transporttest.Limits, transporttest.Settled, transporttest.Lag), c); err != nil {
			t.Error(err)
		}
	})
}
