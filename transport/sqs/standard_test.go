package sqs_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqs"
)

const uploads = "s3-uploads"

func standardQueue(name string) sqs.Option {
	return sqs.WithQueue(topic, group, sqs.Queue{Name: name, External: true})
}

func bodyOf(order string) string { return fmt.Sprintf(`{"orderId":%q}`, order) }

// upload sends a message for each order as S3 does: without ids and without attributes.
func upload(t *testing.T, client sqs.Client, name string, orders ...string) {
	t.Helper()
	sender := client.(interface {
		SendMessage(context.Context, *awssqs.SendMessageInput, ...func(*awssqs.Options)) (*awssqs.SendMessageOutput, error)
	})
	for _, order := range orders {
		if _, err := sender.SendMessage(t.Context(), &awssqs.SendMessageInput{QueueUrl: urlOf(t, client, name), MessageBody: new(bodyOf(order))}); err != nil {
			t.Fatal(err)
		}
	}
}

// tally counts calls by order.
type tally struct {
	mu    sync.Mutex
	calls map[string]int
}

func (c *tally) add(order string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.calls == nil {
		c.calls = make(map[string]int)
	}
	c.calls[order]++
	return c.calls[order]
}

func (c *tally) all() map[string]int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.calls)
}

func inAnyOrder(handle func(context.Context, shipped) error) func(*bus.Bus) {
	return func(b *bus.Bus) {
		bus.Handle(b, event.NewTopic(topic, shipped{}), group, handle, bus.WithDecoder(plainShipped), bus.WithAnyOrder(), bus.WithTimeout(0),
			bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 3}))
	}
}

func TestStandardQueueNeedsAnyOrderOnlyForItsGroup(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, db := fakeaws.New(), bustest.New(t).NewDB()
		b.MustCreate(uploads, nil)
		tr, ignore := open(t, b, standardQueue(uploads)), func(context.Context, shipped) error { return nil }
		_, _, err := running(t, db, tr, func(b *bus.Bus) { bus.Handle(b, event.NewTopic(topic, shipped{}), group, ignore) })
		wantError(t, err, "any_order")
		_, _, err = running(t, db, tr, func(b *bus.Bus) {
			inAnyOrder(ignore)(b)
			bus.Handle(b, event.NewTopic("payments", shipped{}), group, ignore)
		})
		if err != nil {
			t.Error(err)
		}
	})
}

func TestStandardQueueIsOnlyRead(t *testing.T) {
	t.Parallel()
	b := fakeaws.New()
	b.MustCreate(uploads, map[string]string{"RedrivePolicy": `{"deadLetterTargetArn":"a","maxReceiveCount":3}`})
	tr := open(t, b, standardQueue(uploads))
	wantError(t, tr.CheckTopic(topic), "standard queue")
	wantError(t, tr.Publisher().Publish(topic, keyed("a", "a1")), "standard queue")
	wantError(t, subscribe(t, tr, group), "never receives it", "allow_native_redrive")
	wantError(t, subscribe(t, open(t, b, standardQueue("absent")), group), "ask its owner")
	_, err := sqs.New(b, standardQueue(uploads), sqs.WithFanout(fakeaws.SNS{Broker: b}))
	wantError(t, err, "fanout_topics")
}

func TestCheckAndStatusKnowAStandardQueue(t *testing.T) {
	t.Parallel()
	b := fakeaws.New()
	b.MustCreate(uploads, map[string]string{"MessageRetentionPeriod": "1209600"})
	upload(t, b, uploads, "1", "2")
	c := parsed(t, b, "version: 1\ntransport: {sqs: {queues: {orders/fulfillment: {name: "+uploads+", external: true}}}}\n"+
		"databases: {main: {url: \"${env:DATABASE_URL}\"}}\ninbox: {}\nsubscriptions: {orders/fulfillment: {any_order: true}}\n")
	if _, err := config.Create(t.Context(), c); err != nil {
		t.Error(err)
	}
	if found, err := config.Examine(t.Context(), c); err != nil || found.Warnings != nil {
		t.Errorf("check: %v, %v", found.Warnings, err)
	}
	tr := open(t, b, standardQueue(uploads))
	if state, err := tr.Inspect(t.Context(), topic, group); state.Lag != 2 || err != nil {
		t.Errorf("the state is %+v, %v", state, err)
	}
	b.Delete(uploads)
	if missing, err := tr.FindMissing(t.Context(), topic, group); missing != "queue "+uploads {
		t.Errorf("the status misses %q, %v", missing, err)
	}
}

func TestLongCallOnAStandardQueueRunsOnceAndBlocksNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := fakeaws.New()
		b.MustCreate(uploads, nil)
		upload(t, b, uploads, "slow", "quick")
		_, msgs := join(t, open(t, b, standardQueue(uploads)), 4)
		slow, quick := receive(msgs, time.Minute), receive(msgs, time.Minute)
		if quick == nil {
			t.Fatal("the second message waits for the first")
		}
		if string(slow.Payload) != bodyOf("slow") {
			slow, quick = quick, slow
		}
		quick.Ack()
		for range 2 {
			silent(t, msgs, time.Hour)
			b.Expire(uploads, bodyOf("slow")) // SQS delivers it again
		}
		silent(t, msgs, time.Minute)
		if err := context.Cause(slow.Context()); err != nil {
			t.Errorf("the call was cancelled: %v", err)
		}
		slow.Ack()
		silent(t, msgs, time.Minute)
		if left := b.Left(uploads); len(left) > 0 {
			t.Errorf("the queue still has %v", left)
		}
	})
}

// The fake delivers some messages again after their deletion, also to the other process.
func TestEachMessageOfAStandardQueueTakesEffectOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, db := fakeaws.NewSeeded(1, 0), bustest.New(t).NewDB()
		b.MustCreate(uploads, nil)
		want := make(map[string]int)
		for i := 0; len(want) < 100; i++ { // a send may fail, with or without an effect
			order := strconv.Itoa(i)
			_, _ = b.SendMessage(t.Context(), &awssqs.SendMessageInput{QueueUrl: new(uploads), MessageBody: new(bodyOf(order))})
			if len(b.Left(uploads)) > len(want) {
				want[order] = 1
			}
		}
		var got tally
		var deletes atomic.Int64
		b.Inject(fakeaws.Faults{Entry: func(op, _, _ string) string {
			if op == "DeleteMessageBatch" {
				deletes.Add(1)
			}
			return ""
		}})
		for range 2 {
			handle := func(_ context.Context, e shipped) error { got.add(e.OrderID); return nil }
			if _, _, err := running(t, db, open(t, b, standardQueue(uploads)), inAnyOrder(handle)); err != nil {
				t.Fatal(err)
			}
		}
		await.Virtual(10 * time.Minute)
		if !maps.Equal(got.all(), want) || len(b.Left(uploads)) > 0 || deletes.Load() <= 100 {
			t.Errorf("after %d deletes the calls are %v, and the queue has %v", deletes.Load(), got.all(), b.Left(uploads))
		}
	})
}

// retriesAndGivesUp has one message that fails once, and one that is a dead letter until its redrive.
func retriesAndGivesUp(t *testing.T, client sqs.Client, name string, wait func(string, func() bool), opts ...sqs.Option) {
	t.Helper()
	var got tally
	in, _, err := running(t, bustest.New(t).NewDB(), open(t, client, append(opts, standardQueue(name))...), inAnyOrder(func(_ context.Context, e shipped) error {
		switch n := got.add(e.OrderID); {
		case e.OrderID == "flaky" && n == 1:
			return errors.New("not now")
		case e.OrderID == "bad" && n == 1:
			return event.Permanent(errors.New("never"))
		}
		return nil
	}))
	if err != nil {
		t.Fatal(err)
	}
	upload(t, client, name, "flaky", "bad", "twin", "twin")
	want := map[string]int{"flaky": 2, "bad": 1, "twin": 2}
	wait("all are handled or given up", func() bool { return maps.Equal(got.all(), want) && len(deadLetters(t, in)) == 1 })
	redriveAll(t, in)
	want["bad"]++
	wait("the letter is handled, and the queue is empty", func() bool {
		parked, err := in.CountParked(t.Context(), inbox.Filter{})
		lag, lagErr := open(t, client, standardQueue(name)).Lag(t.Context(), topic, group)
		return maps.Equal(got.all(), want) && parked == 0 && lag == 0 && errors.Join(err, lagErr) == nil
	})
}

func TestStandardQueueHasRetriesAndDeadLetters(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := fakeaws.New()
		b.MustCreate(uploads, nil)
		retriesAndGivesUp(t, b, uploads, func(what string, holds func() bool) {
			if await.Virtual(time.Minute); !holds() {
				t.Fatalf("it is not true that %s", what)
			}
		})
	})
}

func TestStandardQueueOnEmulators(t *testing.T) {
	onEmulators(t, func(t *testing.T, _ string, cfg aws.Config) {
		client := awssqs.NewFromConfig(cfg)
		read, bridged := fresh(), fresh()
		for _, name := range []string{read, bridged} {
			if _, err := client.CreateQueue(t.Context(), &awssqs.CreateQueueInput{QueueName: &name}); err != nil {
				t.Fatal(err)
			}
		}
		retriesAndGivesUp(t, client, read, func(what string, holds func() bool) { await.That(t, what, holds) }, emulatorOptions()...)
		bridgesTwins(t, client, onServer(t, cfg), bridged, fresh())
	})
}

func TestBridgeMovesAStandardQueue(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := fakeaws.New()
		b.MustCreate(uploads, nil)
		bridgesTwins(t, b, fanned(t, b), uploads, topic)
	})
}

// bridgesTwins checks that two equal messages arrive with different ids and without a key, and that neither waits for the other.
func bridgesTwins(t *testing.T, client sqs.Client, tr *sqs.Transport, from, to string) {
	t.Helper()
	msgs := joinAs(t, tr, to, group)
	upload(t, client, from, "twin", "twin")
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() {
		_, err := tr.Bridge(ctx, sqs.Queue{Name: from}, to)
		ended <- err
	}()
	a, b := await.Receive(t, "the first message comes", msgs), await.Receive(t, "the second message comes", msgs)
	if a.UUID == "" || a.UUID == b.UUID || transport.Key(a)+transport.Key(b) != "" || string(a.Payload) != bodyOf("twin") {
		t.Errorf("got %+v and %+v", a, b)
	}
	a.Ack()
	b.Ack()
	stop()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}
