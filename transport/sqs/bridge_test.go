package sqs_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/aws/aws-sdk-go-v2/aws"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	sqstypes "github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/crash"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqs"
)

const phpQueue = "php-order-status.fifo"

// phpEvent sends event n of an order as the monolith does.
func phpEvent(t *testing.T, client sqs.Client, url *string, order, n int) {
	t.Helper()
	id := fmt.Sprintf("%d-%d", order, n)
	phpSend(t, client, url, strconv.Itoa(order), id, fmt.Sprintf(`{"eventId":%q,"orderId":%d,"status":"placed","version":%d}`, id, order, n))
}

func phpSend(t *testing.T, client sqs.Client, url *string, group, dedup, body string) {
	t.Helper()
	out, err := client.SendMessageBatch(t.Context(), &awssqs.SendMessageBatchInput{QueueUrl: url, Entries: []sqstypes.SendMessageBatchRequestEntry{
		{Id: aws.String("0"), MessageBody: &body, MessageGroupId: &group, MessageDeduplicationId: &dedup},
	}})
	if err != nil || len(out.Failed) > 0 {
		t.Fatal(err, out)
	}
}

// phpOwns creates the monolith's queue with its events.
func phpOwns(t *testing.T, b *fakeaws.Broker, orders, each int) *string {
	t.Helper()
	b.MustCreate(phpQueue, nil)
	url := urlOf(t, b, phpQueue)
	for n := range each {
		for order := range orders {
			phpEvent(t, b, url, order, n)
		}
	}
	return url
}

func urlOf(t *testing.T, client sqs.Client, name string) *string {
	t.Helper()
	out, err := client.GetQueueUrl(t.Context(), &awssqs.GetQueueUrlInput{QueueName: &name})
	if err != nil {
		t.Fatal(err)
	}
	return out.QueueUrl
}

// attached returns a transport behind SNS whose two groups have their queues.
func attached(t *testing.T, b *fakeaws.Broker, opts ...sqs.Option) *sqs.Transport {
	t.Helper()
	tr := fanned(t, b, opts...)
	for _, g := range []string{"one", "two"} {
		sub, err := tr.Subscriber(transport.SubscriberConfig{Group: g})
		if err != nil {
			t.Fatal(err)
		}
		if err := sub.(*sqs.Subscriber).SubscribeInitialize(topic); err != nil {
			t.Fatal(err)
		}
	}
	return tr
}

// bridging runs a bridge until the returned function is called.
func bridging(ctx context.Context, t *testing.T, tr *sqs.Transport) (stop func() sqs.Bridged) {
	t.Helper()
	ctx, cancel := context.WithCancel(ctx)
	type result struct {
		done sqs.Bridged
		err  error
	}
	ended := make(chan result, 1)
	go func() {
		done, err := tr.Bridge(ctx, sqs.Queue{Name: phpQueue, DeduplicationIDs: "unique"}, topic)
		ended <- result{done, err}
	}()
	return func() sqs.Bridged {
		cancel()
		r := <-ended
		if r.err != nil {
			t.Error(r.err)
		}
		return r.done
	}
}

// inOrder checks that each order has its events 0 to each-1, in this order.
func inOrder(t *testing.T, where string, ids []string, orders, each int) {
	t.Helper()
	next := make(map[string]int)
	for _, id := range ids {
		order, text, _ := strings.Cut(id, "-")
		if n, err := strconv.Atoi(text); err != nil || n != next[order] {
			t.Errorf("%s: order %s has %s, want %d", where, order, text, next[order])
		}
		next[order]++
	}
	if len(ids) != orders*each || len(next) != orders {
		t.Errorf("%s has %d events of %d orders, want %d of %d", where, len(ids), len(next), orders*each, orders)
	}
}

// ids returns the event ids of the bodies in a queue.
func ids(left []string) []string {
	got := make([]string, len(left))
	for i, body := range left {
		got[i] = strings.Split(body, `"`)[3]
	}
	return got
}

func TestBridgeKeepsIDsKeysAndOrderForEveryGroup(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const orders, each = 30, 20
		b := fakeaws.New()
		phpOwns(t, b, orders, each)
		before := b.Attributes(phpQueue)
		tr := attached(t, b)
		stop := bridging(t.Context(), t, tr)
		await.Virtual(time.Minute)
		if done := stop(); done != (sqs.Bridged{Moved: orders * each}) {
			t.Errorf("bridged %+v", done)
		}
		inOrder(t, "group one", ids(b.Left("orders_one.fifo")), orders, each)
		inOrder(t, "group two", ids(b.Left("orders_two.fifo")), orders, each)
		if left := b.Left(phpQueue); len(left) > 0 {
			t.Errorf("the source still has %v", left)
		}
		if n := b.Calls(); n["PublishBatch"] > orders*each/8 || n["DeleteMessageBatch"] > orders*each/8 {
			t.Errorf("calls are not shared: %v", n)
		}
		if after := b.Attributes(phpQueue); fmt.Sprint(before) != fmt.Sprint(after) {
			t.Errorf("the source was altered: %v, was %v", after, before)
		}
		msgs := joinAs(t, tr, topic, "one")
		got := receive(msgs, time.Minute)
		if got.Metadata[sqs.MetaDedupID] != ids([]string{string(got.Payload)})[0] || transport.Key(got) != got.Metadata[sqs.MetaGroupID] {
			t.Errorf("arrived as %s of %s with %v", got.UUID, transport.Key(got), got.Metadata)
		}
		got.Ack()
	})
}

// Any payload arrives as it was sent.
func TestBridgeMovesMessagesUnchanged(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := fakeaws.New()
		b.MustCreate(phpQueue, nil)
		url := urlOf(t, b, phpQueue)
		text := func(s string) sqstypes.MessageAttributeValue {
			return sqstypes.MessageAttributeValue{DataType: aws.String("String"), StringValue: &s}
		}
		sent := []sqstypes.SendMessageBatchRequestEntry{
			{MessageBody: aws.String("{not JSON"), MessageGroupId: aws.String("g"), MessageDeduplicationId: aws.String("01ARZ3NDEKTSV4RRFFQ69G5FAV")},
			{
				MessageBody: aws.String("-"), MessageGroupId: aws.String("g"), MessageDeduplicationId: aws.String("bytes"),
				MessageAttributes: map[string]sqstypes.MessageAttributeValue{
					"_watermill_message_uuid": text("another id"), "_seambus_headers": text("not packed at all"), "ce_type": text("order.placed"),
					"n": {DataType: aws.String("Number.float"), StringValue: aws.String("1.5")},
					"x": {DataType: aws.String("Binary"), BinaryValue: []byte("\x00\xff")},
				},
			},
			{MessageBody: aws.String("same"), MessageGroupId: aws.String("g"), MessageDeduplicationId: aws.String(sqs.Hash("same"))},
		}
		for i := range sent {
			sent[i].Id = aws.String(strconv.Itoa(i))
			if _, err := b.SendMessageBatch(t.Context(), &awssqs.SendMessageBatchInput{QueueUrl: url, Entries: sent[i : i+1]}); err != nil {
				t.Fatal(err)
			}
		}
		stop := bridging(t.Context(), t, attached(t, b))
		await.Virtual(time.Minute)
		stop()
		out, err := b.ReceiveMessage(t.Context(), &awssqs.ReceiveMessageInput{
			QueueUrl: urlOf(t, b, "orders_one.fifo"), MaxNumberOfMessages: 10, VisibilityTimeout: 30,
			MessageAttributeNames: []string{"All"}, MessageSystemAttributeNames: []sqstypes.MessageSystemAttributeName{"All"},
		})
		if err != nil || len(out.Messages) != len(sent) {
			t.Fatal(err, len(out.Messages))
		}
		sent[1].MessageAttributes["n"] = sqstypes.MessageAttributeValue{DataType: aws.String("Number"), StringValue: aws.String("1.5")}
		for _, i := range []int{0, 2} {
			sent[i].MessageAttributes = map[string]sqstypes.MessageAttributeValue{"seambus_message_id": text(*sent[i].MessageDeduplicationId)}
		}
		for i, m := range out.Messages {
			want := sent[i]
			if *m.Body != *want.MessageBody || m.Attributes["MessageGroupId"] != "g" || fmt.Sprint(plain(m.MessageAttributes)) != fmt.Sprint(plain(want.MessageAttributes)) {
				t.Errorf("message %d arrived as %q with %v", i, *m.Body, plain(m.MessageAttributes))
			}
			if dedup := m.Attributes["MessageDeduplicationId"]; dedup != *want.MessageDeduplicationId {
				t.Errorf("message %d has the deduplication id %q", i, dedup)
			}
		}
	})
}

// After five minutes SNS delivers the copy too, as a message with another id.
func TestMessageThatABridgeSendsTwiceKeepsItsID(t *testing.T) {
	t.Parallel()
	for attributes, idsOfGroup := range map[int]string{9: "", 10: "unique"} {
		synctest.Test(t, func(t *testing.T) {
			b := fakeaws.New()
			b.MustCreate(phpQueue, nil)
			entry := sqstypes.SendMessageBatchRequestEntry{
				Id: new("0"), MessageBody: new("{}"), MessageGroupId: new("g"), MessageDeduplicationId: new("step-1"),
				MessageAttributes: make(map[string]sqstypes.MessageAttributeValue),
			}
			for i := range attributes {
				entry.MessageAttributes[fmt.Sprint("a", i)] = sqstypes.MessageAttributeValue{DataType: new("String"), StringValue: new("x")}
			}
			_, err := b.SendMessageBatch(t.Context(), &awssqs.SendMessageBatchInput{QueueUrl: urlOf(t, b, phpQueue), Entries: []sqstypes.SendMessageBatchRequestEntry{entry}})
			if err != nil {
				t.Fatal(err)
			}
			tr := attached(t, b, sqs.WithQueue(topic, "one", sqs.Queue{DeduplicationIDs: idsOfGroup}))
			b.Inject(fakeaws.Faults{Call: func(op string) error {
				if op == "DeleteMessageBatch" {
					return fakeaws.Error("InternalError", "not now")
				}
				return nil
			}})
			for range 2 {
				stop := bridging(t.Context(), t, fanned(t, b))
				await.Virtual(time.Second)
				stop()
				await.Virtual(6 * time.Minute)
			}
			b.Inject(fakeaws.Faults{})
			msgs := joinAs(t, tr, topic, "one")
			expect(t, msgs, "step-1").Ack()
			expect(t, msgs, "step-1").Ack()
		})
	}
}

func plain(attrs map[string]sqstypes.MessageAttributeValue) map[string]string {
	m := make(map[string]string)
	for name, a := range attrs {
		m[name] = aws.ToString(a.DataType) + " " + aws.ToString(a.StringValue) + string(a.BinaryValue)
	}
	return m
}

// Four bridges, one after the other, crash after publishing and before deleting. The next one
// publishes the same events again. SNS drops the duplicates, and the order stays.
func TestCrashedBridgeLosesAndRepeatsNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const orders, each = 10, 10
		b := fakeaws.New()
		phpOwns(t, b, orders, each)
		for life := range 4 {
			tr := attached(t, b)
			var mu sync.Mutex
			left := 7 + life
			dying := crash.With(t.Context(), func(_ context.Context, p crash.Point) error {
				mu.Lock()
				defer mu.Unlock()
				if p == crash.Sent {
					left--
				}
				if left < 0 {
					return context.Canceled
				}
				return nil
			})
			stop := bridging(dying, t, tr)
			await.Virtual(time.Minute)
			stop()
		}
		if len(b.Left(phpQueue)) == 0 {
			t.Fatal("nothing was left for the last one: the others did not crash")
		}
		stop := bridging(t.Context(), t, attached(t, b))
		await.Virtual(time.Minute)
		stop()
		inOrder(t, "group one", ids(b.Left("orders_one.fifo")), orders, each)
		if left := b.Left(phpQueue); len(left) > 0 {
			t.Errorf("the source still has %v", left)
		}
	})
}

// Two bridges share a queue. Meanwhile calls are throttled, answers are lost, single entries fail
// and leases end.
func TestTwoBridgesUnderRandomFaults(t *testing.T) {
	t.Parallel()
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	synctest.Test(t, func(t *testing.T) {
		const orders, each = 20, 20
		b := fakeaws.New()
		phpOwns(t, b, orders, each)
		one, two := attached(t, b, sqs.WithLease(10*time.Second)), attached(t, b, sqs.WithLease(10*time.Second))
		var mu sync.Mutex
		rnd := rand.New(rand.NewPCG(seed, 3))
		chance := func(p float64) bool {
			mu.Lock()
			defer mu.Unlock()
			return rnd.Float64() < p
		}
		stops := []func() sqs.Bridged{bridging(t.Context(), t, one), bridging(t.Context(), t, two)}
		await.Work(5 * time.Millisecond)
		b.Inject(fakeaws.Faults{
			Latency: 20 * time.Millisecond,
			Call: func(string) error {
				switch {
				case chance(0.3):
					return fakeaws.Error("RequestThrottled", "slow down")
				case chance(0.1):
					return fakeaws.LostAnswer()
				}
				return nil
			},
			Entry: func(op, _, _ string) string {
				switch {
				case chance(0.05):
					return "InternalError"
				case op == "DeleteMessageBatch" && chance(0.05):
					return "ReceiptHandleIsInvalid"
				}
				return ""
			},
		})
		await.Virtual(2 * time.Minute) // inside the deduplication window
		b.Inject(fakeaws.Faults{})
		await.Virtual(time.Minute)
		for _, stop := range stops {
			stop()
		}
		inOrder(t, "group one", ids(b.Left("orders_one.fifo")), orders, each)
		inOrder(t, "group two", ids(b.Left("orders_two.fifo")), orders, each)
		if left := b.Left(phpQueue); len(left) > 0 {
			t.Errorf("the source still has %v", left)
		}
	})
}

// The topic refuses one message permanently. Its message group waits in order, and other groups
// continue. When the topic accepts the message, the rest of its group follows.
func TestRefusedMessageHoldsItsGroupInTheBridge(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const orders, each = 3, 5
		b := fakeaws.New()
		phpOwns(t, b, orders, each)
		tr := attached(t, b)
		b.Inject(fakeaws.Faults{Entry: func(op, _, body string) string {
			if op == "PublishBatch" && strings.Contains(body, `"1-2"`) {
				return "InvalidParameter"
			}
			return ""
		}})
		stop := bridging(t.Context(), t, tr)
		await.Virtual(time.Hour)
		if got := ids(b.Left(phpQueue)); !slices.Equal(got, []string{"1-2", "1-3", "1-4"}) {
			t.Errorf("the source has %v, want what waits", got)
		}
		receives := b.Calls()["PublishBatch"]
		b.Inject(fakeaws.Faults{})
		await.Virtual(time.Hour)
		done := stop()
		if done.Moved != orders*each || done.Refused < 5 || done.Refused > 20 || receives > 30 {
			t.Errorf("bridged %+v by %d calls, want growing pauses", done, receives)
		}
		inOrder(t, "group one", ids(b.Left("orders_one.fifo")), orders, each)
	})
}

// away makes SNS refuse every publish because the credentials have expired.
func away(b *fakeaws.Broker) {
	b.Inject(fakeaws.Faults{Call: func(op string) error {
		if op == "PublishBatch" {
			return fakeaws.Error("ExpiredToken", "the credentials have expired")
		}
		return nil
	}})
}

// While it cannot publish, the bridge does not return its messages to the queue, since each return
// would count as a receive. When the bridge is stopped, it still moves these messages if the topic
// recovers in time.
func TestBridgeKeepsItsMessagesWhileTheTopicIsUnavailable(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const orders, each = 5, 4
		b := fakeaws.New()
		phpOwns(t, b, orders, each)
		tr := attached(t, b)
		away(b)
		stop := bridging(t.Context(), t, tr)
		await.Virtual(time.Hour)
		if _, err := tr.Bridge(t.Context(), sqs.Queue{Name: phpQueue, DeduplicationIDs: "unique"}, topic); err == nil {
			t.Error("a second bridge of the same transport may read the queue too")
		}
		if n := b.Calls()["ReceiveMessage"]; n > 200 {
			t.Errorf("%d receives in an hour: messages were given back", n)
		}
		time.AfterFunc(10*time.Second, func() { b.Inject(fakeaws.Faults{}) })
		if done := stop(); done.Moved == 0 || done.Refused != 0 {
			t.Errorf("bridged %+v", done)
		}
		inOrder(t, "both queues", append(ids(b.Left("orders_one.fifo")), ids(b.Left(phpQueue))...), orders, each)
	})
}

func TestBridgeReturnsWhatItCannotMoveBeforeItEnds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := fakeaws.New()
		url := phpOwns(t, b, 5, 4)
		tr := attached(t, b)
		away(b)
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Minute, cancel)
		began := time.Now()
		done, err := tr.Bridge(ctx, sqs.Queue{Name: phpQueue, DeduplicationIDs: "unique"}, topic)
		wantError(t, err, "5 left in flight")
		if took := time.Since(began) - time.Minute; done != (sqs.Bridged{}) || took > 35*time.Second {
			t.Errorf("bridged %+v, ending took %s", done, took)
		}
		out, err := b.ReceiveMessage(t.Context(), &awssqs.ReceiveMessageInput{
			QueueUrl: url, MaxNumberOfMessages: 10, VisibilityTimeout: 30,
			MessageAttributeNames: []string{"All"}, MessageSystemAttributeNames: []sqstypes.MessageSystemAttributeName{"All"},
		})
		if err != nil || len(out.Messages) != 10 {
			t.Fatal(err, len(out.Messages))
		}
		for _, m := range out.Messages {
			if n := m.Attributes["ApproximateReceiveCount"]; n != "2" {
				t.Errorf("%s was received %s times, want once by the bridge and once here", *m.Body, n)
			}
		}
	})
}

func TestBridgeRefusesUnsuitableQueues(t *testing.T) {
	t.Parallel()
	b := fakeaws.New()
	tr := attached(t, b)
	b.MustCreate("standard", nil)
	b.MustCreate("short.fifo", map[string]string{"RedrivePolicy": `{"deadLetterTargetArn":"a","maxReceiveCount":3}`})
	for name, words := range map[string][]string{
		"missing.fifo":     {"missing.fifo", "does not exist", "ask its owner"},
		"standard":         {"standard", "no deduplication ids"},
		"short.fifo":       {"maxReceiveCount", "AllowNativeRedrive"},
		"orders_one.fifo":  {"orders_one.fifo", "endless loop"},
		"":                 {"followed by .fifo"},
		"not a name.fifo":  {"not a name.fifo"},
		"http://x/bad.fif": {"bad.fif"},
	} {
		_, err := tr.Bridge(t.Context(), sqs.Queue{Name: name, DeduplicationIDs: "unique"}, topic)
		wantError(t, err, append(words, "sqs: bridge")...)
	}
	straight := open(t, b)
	publish(t, straight, keyed("a", "a1"))
	_, err := straight.Bridge(t.Context(), sqs.Queue{Name: queue, DeduplicationIDs: "unique"}, topic)
	wantError(t, err, "endless loop")
	if slices.Contains(b.Queues(), "missing.fifo") {
		t.Error("an external queue was created")
	}
}

// A second group joins: it reads as foreign messages what the monolith wrote for one.
func ExampleTransport_Bridge() {
	b := fakeaws.New()
	b.MustCreate("php-order-status.fifo", nil)
	t, err := sqs.New(b, sqs.WithFanout(fakeaws.SNS{Broker: b}), sqs.WithCreate(), sqs.WithLongPoll(time.Second))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer t.Close()
	groups := make(map[string]<-chan *message.Message)
	for _, group := range []string{"fulfillment", "billing"} { // before the bridge starts: SNS keeps no messages for later subscriptions
		sub, err := t.Subscriber(transport.SubscriberConfig{Group: group})
		if err != nil {
			fmt.Println(err)
			return
		}
		if groups[group], err = sub.Subscribe(context.Background(), "orders"); err != nil {
			fmt.Println(err)
			return
		}
	}
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if _, err := t.Bridge(ctx, sqs.Queue{Name: "php-order-status.fifo", DeduplicationIDs: "unique"}, "orders"); err != nil {
			fmt.Println(err)
		}
	}()
	php(b, "42", "01ARZ3NDEKTSV4RRFFQ69G5FAV", `{"orderId":42,"status":"placed","version":1}`)
	for _, group := range []string{"fulfillment", "billing"} {
		m := <-groups[group]
		fmt.Println(group, m.UUID, transport.Key(m), m.Metadata[event.MetaPartitionKey], string(m.Payload))
		m.Ack()
	}
	stop()
	<-ended
	// Output:
	// fulfillment 01ARZ3NDEKTSV4RRFFQ69G5FAV 42 42 {"orderId":42,"status":"placed","version":1}
	// billing 01ARZ3NDEKTSV4RRFFQ69G5FAV 42 42 {"orderId":42,"status":"placed","version":1}
}

// php sends an event as the monolith does.
func php(b *fakeaws.Broker, group, dedup, body string) {
	url := "https://sqs.eu-central-1.amazonaws.com/000000000000/php-order-status.fifo"
	_, err := b.SendMessageBatch(context.Background(), &awssqs.SendMessageBatchInput{QueueUrl: &url, Entries: []sqstypes.SendMessageBatchRequestEntry{
		{Id: aws.String("0"), MessageBody: &body, MessageGroupId: &group, MessageDeduplicationId: &dedup},
	}})
	if err != nil {
		fmt.Println(err)
	}
}
