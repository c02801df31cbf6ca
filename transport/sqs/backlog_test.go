package sqs_test

import (
	"context"
	"fmt"
	"maps"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"
	"weak"

	"github.com/ThreeDotsLabs/watermill/message"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"

	"github.com/seambus/seambus/internal/flow/readahead"
	"github.com/seambus/seambus/internal/flow/subscribing"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqs"
)

// backlog returns a broker that is 20 ms away. Its queue has each messages of each key.
func backlog(t *testing.T, keys, each int) *fakeaws.Broker {
	t.Helper()
	b := fakeaws.New()
	tr := open(t, b)
	for n := range each {
		batch := make([]*message.Message, keys)
		for k := range batch {
			batch[k] = keyed(fmt.Sprint(k), fmt.Sprintf("%d/%d", k, n))
		}
		publish(t, tr, batch...)
	}
	b.Inject(fakeaws.Faults{Latency: 20 * time.Millisecond})
	return b
}

// serve acknowledges each message after work has returned, and counts it. No message may come twice,
// because a redrive policy counts each receive.
func serve(t *testing.T, client sqs.Client, concurrency int, work func(ctx context.Context)) *atomic.Int64 {
	t.Helper()
	_, msgs := join(t, open(t, client), concurrency)
	handled := new(atomic.Int64)
	go func() {
		for m := range msgs {
			if d, _ := transport.FromContext(m.Context()); d.Deliveries != 1 && t.Context().Err() == nil {
				t.Errorf("%s was received %d times", m.UUID, d.Deliveries)
			}
			go func() {
				if work(m.Context()); m.Context().Err() == nil {
					handled.Add(1)
					m.Ack()
				}
			}()
		}
	}()
	return handled
}

func takes(d time.Duration) func(context.Context) {
	return func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, d)
		defer cancel()
		<-ctx.Done()
	}
}

// metered counts the messages that a member has received. If body is set, each message gets it.
type metered struct {
	*fakeaws.Broker

	body     *string
	received atomic.Int64
	answers  atomic.Int64 // with messages
	groups   sync.Map
}

func (c *metered) ReceiveMessage(ctx context.Context, in *awssqs.ReceiveMessageInput, opts ...func(*awssqs.Options)) (*awssqs.ReceiveMessageOutput, error) {
	out, err := c.Broker.ReceiveMessage(ctx, in, opts...)
	if err != nil {
		return nil, err
	}
	c.received.Add(int64(len(out.Messages)))
	c.answers.Add(int64(min(1, len(out.Messages))))
	for i, m := range out.Messages {
		c.groups.Store(m.Attributes["MessageGroupId"], true)
		if c.body != nil {
			out.Messages[i].Body = c.body
		}
	}
	return out, nil
}

func (c *metered) keys() (n int) {
	for range c.groups.Range {
		n++
	}
	return n
}

// SQS fills each answer with messages of one key. The member must go on until each place has a key,
// and leave the other keys to other members.
func TestEachFreePlaceGetsAnotherKey(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ concurrency, mostKeys int }{{1, 2}, {4, 8}, {64, 74}, {200, 210}} { // batch handlers have 200 places
		t.Run(fmt.Sprint(c.concurrency), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				b := &metered{Broker: backlog(t, c.mostKeys+5, 10)}
				var running atomic.Int64
				serve(t, b, c.concurrency, func(ctx context.Context) { running.Add(1); <-ctx.Done() })
				await.Virtual(time.Minute)
				if int(running.Load()) != c.concurrency || b.keys() > c.mostKeys {
					t.Errorf("%d handlers run, want %d; the member has %d keys, want at most %d", running.Load(), c.concurrency, b.keys(), c.mostKeys)
				}
			})
		})
	}
}

func TestBacklogOfAHundredKeysKeepsTheHandlersBusy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := backlog(t, 100, 30)
		before := total(b)
		handled := serve(t, b, 64, takes(200*time.Millisecond))
		await.Virtual(7 * time.Second)
		n := float64(handled.Load())
		share, requests := n/7/320, float64(total(b)-before)/n
		t.Logf("%.2f of the 320 events a second, and %.2f requests for each", share, requests)
		if share < 0.85 || requests > 0.7 {
			t.Error("want at least 0.85, and at most 0.7 requests")
		}
	})
}

func TestLargeMessagesDoNotFillTheLanes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const concurrency = 16
		b := &metered{Broker: backlog(t, 30, 30), body: new(strings.Repeat("x", 1<<20))}
		var running, most atomic.Int64
		handled := serve(t, b, concurrency, func(ctx context.Context) {
			running.Add(1)
			defer running.Add(-1)
			takes(time.Second)(ctx)
		})
		for range 60 {
			await.Virtual(100 * time.Millisecond)
			most.Store(max(most.Load(), b.received.Load()-handled.Load()))
		}
		if running.Load() != concurrency || most.Load() > 2*concurrency+10 {
			t.Errorf("%d of %d handlers run, and the member had %d MiB", running.Load(), concurrency, most.Load())
		}
	})
}

func TestWorkersThatWaitForAConnectionGetNoLargeMessages(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const handlers = 16
		b := &metered{Broker: backlog(t, 100, 1), body: new(strings.Repeat("x", 200_000))}
		joinContext(subscribing.With(t.Context(), subscribing.Options{Budget: readahead.New(1), Handlers: handlers}), t, open(t, b), 64)
		await.Virtual(time.Second)
		if n := b.received.Load(); n < handlers || n > handlers+10 {
			t.Errorf("the member has %d messages for %d handlers", n, handlers)
		}
	})
}

func TestOnlyTheFirstAnswerHasManyLargeMessages(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := &metered{Broker: backlog(t, 40, 1), body: new(strings.Repeat("x", 200_000))}
		join(t, open(t, b), 64)
		await.Virtual(time.Second)
		if b.received.Load() != 40 || b.answers.Load() != 1+10 {
			t.Errorf("%d messages came in %d answers, want ten in the first and three in each other", b.received.Load(), b.answers.Load())
		}
	})
}

// sharedTexts puts all texts of an answer into one block, as the SDK does.
type sharedTexts struct {
	*fakeaws.Broker

	block atomic.Pointer[weak.Pointer[byte]]
}

func (c *sharedTexts) ReceiveMessage(ctx context.Context, in *awssqs.ReceiveMessageInput, opts ...func(*awssqs.Options)) (*awssqs.ReceiveMessageOutput, error) {
	out, err := c.Broker.ReceiveMessage(ctx, in, opts...)
	if err != nil || len(out.Messages) == 0 {
		return out, err
	}
	var block strings.Builder
	block.Grow(1 << 20)
	share := func(text *string) *string {
		block.WriteString(*text)
		return new(block.String()[block.Len()-len(*text):])
	}
	m := &out.Messages[0]
	m.MessageId, m.ReceiptHandle, m.Body = share(m.MessageId), share(m.ReceiptHandle), share(m.Body)
	m.Attributes, m.MessageAttributes = maps.Clone(m.Attributes), maps.Clone(m.MessageAttributes)
	for name, value := range m.Attributes {
		m.Attributes[name] = *share(&value)
	}
	for name, a := range m.MessageAttributes {
		if a.StringValue != nil {
			a.StringValue = share(a.StringValue)
		}
		m.MessageAttributes[*share(&name)] = a
	}
	c.block.Store(new(weak.Make(unsafe.StringData(block.String()))))
	return out, nil
}

func TestHeldMessageDoesNotKeepItsAnswerInMemory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := &sharedTexts{Broker: backlog(t, 1, 1)}
		_, msgs := join(t, open(t, b), 1)
		held := <-msgs
		synctest.Wait()
		if runtime.GC(); b.block.Load().Value() != nil {
			t.Error("the answer is still in memory")
		}
		held.Ack()
	})
}

// With a rate limit, the handlers wait for each other. Full lanes would hide 640 messages from other
// members for five minutes, and need four calls a second to extend their leases.
func TestMemberWithARateLimitTakesShortLanes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := &metered{Broker: backlog(t, 100, 20)}
		tokens := time.NewTicker(500 * time.Millisecond)
		defer tokens.Stop()
		handled := serve(t, b, 64, func(ctx context.Context) {
			select {
			case <-tokens.C:
			case <-ctx.Done():
			}
		})
		for range 12 {
			await.Virtual(10 * time.Second)
			if has := b.received.Load() - handled.Load(); has > 4*64 {
				t.Fatalf("the member has %d messages, and handles 60 in a lease", has)
			}
		}
	})
}

// One member could have all 20 keys for as long as the backlog lasts. Chance decides which member
// receives a free key, so a single round rarely gives the new one less than a quarter. The test adds up five.
func TestNewMemberGetsItsShareOfABacklog(t *testing.T) {
	t.Parallel()
	var byFirst, bySecond int64
	for range 5 {
		synctest.Test(t, func(t *testing.T) {
			b := backlog(t, 20, 60)
			first := serve(t, b, 64, takes(200*time.Millisecond))
			await.Virtual(time.Second)
			second := serve(t, b, 64, takes(200*time.Millisecond))
			await.Virtual(4 * time.Second)
			a, c := first.Load(), second.Load()
			await.Virtual(6 * time.Second)
			byFirst += first.Load() - a
			bySecond += second.Load() - c
		})
	}
	if bySecond < (byFirst+bySecond)/4 {
		t.Errorf("the first member has handled %d messages, and the new one %d", byFirst, bySecond)
	}
}

func TestMemberThatCannotDeleteStopsReceiving(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := backlog(t, 200, 1)
		b.Inject(fakeaws.Faults{Call: func(op string) error {
			if op == "DeleteMessageBatch" {
				return fakeaws.Error("InternalFailure", "sorry")
			}
			return nil
		}})
		handled := serve(t, b, 16, takes(time.Millisecond))
		await.Virtual(time.Minute)
		if n := handled.Load(); n > 52 {
			t.Errorf("%d messages wait for their delete", n)
		}
		b.Inject(fakeaws.Faults{})
		await.Virtual(time.Minute)
		if n := handled.Load(); n != 200 {
			t.Errorf("%d of 200 messages were handled after the outage", n)
		}
	})
}

// SQS ends a lease twelve hours after the receive. The third message would begin after ten hours.
func TestLongWaitDoesNotUseUpTheLeaseOfAHandler(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tr := open(t, fakeaws.New(), sqs.WithLease(time.Hour))
		publish(t, tr, keyed("a", "a1"), keyed("a", "a2"), keyed("a", "a3"))
		_, msgs := join(t, tr, 4)
		for i, receives := range []int{1, 1, 2} {
			m := expect(t, msgs, fmt.Sprint("a", i+1))
			await.Virtual(5 * time.Hour)
			d, _ := transport.FromContext(m.Context())
			if err := context.Cause(m.Context()); err != nil || d.Deliveries != receives {
				t.Fatalf("%s: error %v, received %d times, want %d", m.UUID, err, d.Deliveries, receives)
			}
			m.Ack()
		}
	})
}

// An outbox sends the events of a backlog key by key, and SQS offers the oldest key first. The last keys must
// not begin so late that they leave most places idle at the end.
func TestKeysOfABacklogTakeTurns(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const keys, each, call = 100, 60, 200 * time.Millisecond
		b := fakeaws.New()
		tr := open(t, b)
		for k := range keys {
			batch := make([]*message.Message, each)
			for n := range batch {
				batch[n] = keyed(fmt.Sprint(k), fmt.Sprintf("%d/%d", k, n))
			}
			publish(t, tr, batch...)
		}
		b.Inject(fakeaws.Faults{Latency: 20 * time.Millisecond})
		handled := serve(t, b, 64, takes(call))
		await.Virtual(keys * each * call / 64 * 100 / 85)
		if n := handled.Load(); n != keys*each {
			t.Errorf("%d of %d events are handled in the time that 85 %% of the places need", n, keys*each)
		}
	})
}

type countedReceives struct {
	*metered

	calls atomic.Int64
}

func (c *countedReceives) ReceiveMessage(ctx context.Context, in *awssqs.ReceiveMessageInput, opts ...func(*awssqs.Options)) (*awssqs.ReceiveMessageOutput, error) {
	c.calls.Add(1)
	return c.metered.ReceiveMessage(ctx, in, opts...)
}

// A member keeps asking for full answers after more bytes have passed than it may hold at once.
func TestReceivesStayFullAfterManyBytes(t *testing.T) {
	t.Parallel()
	testlevel.Long(t)
	synctest.Test(t, func(t *testing.T) {
		const events = 3000
		b := &countedReceives{metered: &metered{Broker: backlog(t, 100, events/100), body: new(strings.Repeat("x", 16<<10))}}
		handled := serve(t, b, 16, takes(10*time.Millisecond))
		for handled.Load() < events {
			await.Virtual(100 * time.Millisecond)
		}
		if b.calls.Load() > events/4 {
			t.Errorf("%d receives for %d events", b.calls.Load(), events)
		}
	})
}
