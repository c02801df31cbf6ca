package kafka_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
)

func numbered(key string, n int) []*message.Message {
	msgs := make([]*message.Message, n)
	for i := range msgs {
		msgs[i] = keyed(key, fmt.Sprintf("%s%d", key, i))
	}
	return msgs
}

// Messages that are not handled before the drain timeout ends are not committed. They are delivered
// again in order.
func TestShutdownCommitsNothingUnhandled(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	topic := c.mustTopic(t, 1)
	publish(t, c.open(t), topic, numbered("k", 7)...)
	sub, msgs := join(t, c.open(t), topic, topic, 4)
	for i := range 5 {
		expect(t, msgs, fmt.Sprintf("k%d", i)).Ack()
	}
	blocked := expect(t, msgs, "k5")
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if err := sub.Drain(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("drain gave %v, want DeadlineExceeded", err)
	}
	if cause := context.Cause(blocked.Context()); !errors.Is(cause, transport.ErrShutdown) {
		t.Errorf("the handler was cancelled by %v, want ErrShutdown", cause)
	}
	blocked.Ack() // too late: the drain has ended
	if err := sub.Close(); err != nil {
		t.Error(err)
	}
	if at := c.committed(t, topic, topic, 0); at != 5 {
		t.Errorf("committed %d, want 5", at)
	}
	_, again := join(t, c.open(t), topic, topic, 4)
	expect(t, again, "k5").Ack()
	expect(t, again, "k6").Ack()
}

// The committed offset must not pass an unfinished message. After a crash all messages from there
// on are delivered again.
func TestCommitNeverPassesUnfinishedWork(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	topic := c.mustTopic(t, 1)
	gate := new(kafka.Gate)
	crashing := c.open(t, kafka.WithGate(gate))
	var all []*message.Message
	for i := range 10 {
		all = append(all, keyed(fmt.Sprint(i), fmt.Sprintf("m%d", i)))
	}
	publish(t, crashing, topic, all...)
	_, msgs := join(t, crashing, topic, topic, 4)
	for range 10 {
		if m := next(t, msgs); m.UUID != "m1" {
			m.Ack()
		}
	}
	await.That(t, "offset 1 is committed", func() bool { return c.committed(t, topic, topic, 0) == 1 })
	gate.Shut()
	c.endSessions(t, topic)
	_, again := join(t, c.open(t), topic, topic, 1)
	expect(t, again, "m1").Ack()
	for i := 2; i < 10; i++ { // finished, but after an unfinished one, so they are delivered again
		next(t, again).Ack()
	}
	await.That(t, "everything is committed", func() bool { return c.committed(t, topic, topic, 0) == 10 })
}

// The failure script must produce the same trace as on the other transports.
func TestRetryBlocksOnlyItsKey(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	topic := c.mustTopic(t, 1)
	tr := c.open(t)
	publish(t, tr, topic, keyed("k", "1"), keyed("k", "2"), keyed("k", "3"), keyed("l", "4"))
	_, msgs := join(t, tr, topic, topic, 8)
	trace, fails := "", 2
	for trace != "1,1,1,2,3," {
		m := next(t, msgs)
		if m.UUID == "4" {
			m.Ack()
			continue
		}
		trace += m.UUID + ","
		if m.UUID == "1" && fails > 0 {
			fails--
			m.Nack()
			continue
		}
		m.Ack()
		if len(trace) > 20 {
			t.Fatalf("trace %s, want 1,1,1,2,3", trace)
		}
	}
}

// A process must be one member of its group, even if it subscribes to many topics.
func TestOneMemberPerProcessAndGroup(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	tr := c.open(t)
	group := unique("one-")
	var subs []transport.Subscriber
	var channels []<-chan *message.Message
	var names []string
	for range 3 {
		topic := c.mustTopic(t, 2)
		sub, msgs := join(t, tr, topic, group, 2)
		subs, channels, names = append(subs, sub), append(channels, msgs), append(names, topic)
	}
	for i, msgs := range channels {
		publish(t, tr, names[i], keyed("k", "before"))
		expect(t, msgs, "before").Ack()
	}
	members := func() int {
		described, err := c.admin.DescribeGroups(t.Context(), group)
		if err != nil {
			t.Fatal(err)
		}
		return len(described[group].Members)
	}
	if n := members(); n != 1 {
		t.Errorf("%d members, want 1", n)
	}
	if err := subs[0].Close(); err != nil {
		t.Fatal(err)
	}
	for i := 1; i < 3; i++ {
		publish(t, tr, names[i], keyed("k", "after"))
		expect(t, channels[i], "after").Ack()
	}
	_, again := join(t, tr, names[0], group, 2)
	publish(t, tr, names[0], keyed("k", "later"))
	expect(t, again, "later").Ack()
	for _, s := range subs {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}
}

// A key that fails again and again stops other keys of its partition only when WithMaxWaiting
// messages wait. It never stops other partitions.
func TestPartitionPausesBehindAFailingKey(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	topic := c.mustTopic(t, 2)
	const limit = 20
	tr := c.open(t, kafka.WithMaxWaiting(limit))
	a, b := keyOn(0), keyOn(1)
	publish(t, tr, topic, append(numbered(a, 500), keyed(keyOn(0, a), "beyond"))...)
	_, msgs := join(t, tr, topic, topic, 8)
	failing := next(t, msgs)
	await.That(t, "the partition is full", func() bool { return tr.Paused(topic, topic, 0) })
	if held := tr.Held(topic, topic, 0); held > 2*limit {
		t.Errorf("%d messages are held, want at most %d", held, 2*limit)
	}
	publish(t, tr, topic, keyed(b, "other"))
	expect(t, msgs, "other").Ack()
	failing.Ack()
	for i := 1; i < 500; i++ {
		m := next(t, msgs)
		if want := fmt.Sprintf("%s%d", a, i); m.UUID != want {
			if m.UUID != "beyond" {
				t.Fatalf("got %s, want %s", m.UUID, want)
			}
			i--
		}
		m.Ack()
		if m.UUID == fmt.Sprintf("%s499", a) {
			break
		}
	}
	await.That(t, "everything is committed", func() bool { return c.committed(t, topic, topic, 0) >= 500 })
}

// A pause discards fetched records, so a full partition is not paused while all workers are busy.
func TestBusyWorkersPauseNoPartition(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	topic := c.mustTopic(t, 1)
	tr, all := c.open(t, kafka.WithMaxWaiting(2)), numbered("k", 10)
	publish(t, tr, topic, all[0])
	_, msgs := join(t, tr, topic, topic, 1)
	expect(t, msgs, "k0") // keeps the only worker busy
	publish(t, tr, topic, all[1:]...)
	await.That(t, "the partition is full", func() bool { return tr.Held(topic, topic, 0) >= 2 })
	await.Work(time.Second) // time for a pause that must not happen
	if tr.Paused(topic, topic, 0) {
		t.Error("the partition is paused")
	}
}

// fetched counts the bytes of the records that clients have fetched.
type fetched struct{ atomic.Int64 }

func (f *fetched) OnFetchBatchRead(_ kgo.BrokerMetadata, _ string, _ int32, m kgo.FetchBatchMetrics) {
	f.Add(int64(m.UncompressedBytes))
}

// TestLagCostsNoMemory measures the heap with a much larger backlog.
func TestBacklogOfAPausedPartitionStaysOnTheBroker(t *testing.T) {
	t.Parallel()
	c, bytes := newCluster(t), new(fetched)
	topic := c.mustTopic(t, 1)
	tr := c.open(t, kafka.WithMaxWaiting(2), kafka.WithCompression("none"), kafka.WithClientOptions(kgo.WithHooks(bytes)))
	const size, most = 256 << 10, 6 << 20
	backlog := numbered("k", 2*most/size)
	for _, msg := range backlog {
		msg.Payload = make([]byte, size)
	}
	publish(t, tr, topic, backlog...)
	_, msgs := join(t, tr, topic, topic, 4)
	expect(t, msgs, "k0") // stays unfinished
	await.That(t, "the partition is paused", func() bool { return tr.Paused(topic, topic, 0) })
	await.Work(500 * time.Millisecond) // time for fetches that must not happen
	if n := bytes.Load(); n == 0 || n > most {
		t.Errorf("%d bytes were fetched, want up to %d", n, most)
	}
}

// If one message stays unfinished, the partition must pause WithMaxGap messages after it, although
// other keys could continue.
func TestPartitionPausesFarBeyondItsWatermark(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	topic := c.mustTopic(t, 1)
	const gap, batch = 50, 10
	tr := c.open(t, kafka.WithMaxGap(gap), kafka.WithMaxWaiting(batch))
	publish(t, tr, topic, keyed("slow", "slow"))
	_, out := join(t, tr, topic, topic, 4)
	slow := expect(t, out, "slow") // first, because another worker could deliver later messages earlier
	var msgs []*message.Message
	for i := range 300 {
		msgs = append(msgs, keyed(fmt.Sprint(i), fmt.Sprint(i)))
	}
	publish(t, tr, topic, msgs...)
	passed := 0
	for ; passed < gap-batch; passed++ {
		next(t, out).Ack()
	}
	for quiet := false; !quiet; {
		select {
		case m := <-out:
			m.Ack()
			passed++
		case <-time.After(time.Second): // no message for a second: the partition has paused
			quiet = true
		}
	}
	if passed > gap+batch {
		t.Errorf("%d went on beyond the slow one, want about %d", passed, gap)
	}
	slow.Ack()
	for range 300 - passed {
		next(t, out).Ack()
	}
}

// If a message is acknowledged while its partition is revoked, the ack counts, and the next member
// does not get the message again.
func TestHandlersMaySettleDuringARevocation(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	topic := c.mustTopic(t, 1)
	first := c.open(t, kafka.WithRevokeGrace(patience))
	publish(t, first, topic, numbered("k", 3)...)
	sub, msgs := join(t, first, topic, topic, 2)
	held := expect(t, msgs, "k0")
	other, err := first.Subscriber(transport.SubscriberConfig{Group: topic})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := other.Subscribe(t.Context(), c.mustTopic(t, 1)); err != nil { // the member must stay when sub leaves the topic
		t.Fatal(err)
	}
	go first.Revoke(topic, topic)
	<-held.Context().Done()
	if cause := context.Cause(held.Context()); !errors.Is(cause, transport.ErrLeaseLost) {
		t.Errorf("cancelled by %v, want ErrLeaseLost", cause)
	}
	held.Ack() // before WithRevokeGrace ends
	await.That(t, "the finished message is committed", func() bool { return c.committed(t, topic, topic, 0) == 1 })
	if err := sub.Close(); err != nil {
		t.Error(err)
	}
	_, again := join(t, c.open(t), topic, topic, 2)
	expect(t, again, "k1").Ack()
	expect(t, again, "k2").Ack()
}

// A topic that was deleted and created again is read from its beginning.
func TestRecreatedTopicIsReadFromItsBeginning(t *testing.T) {
	t.Parallel()
	c := newFake(t)
	topic := c.mustTopic(t, 1)
	tr := c.open(t)
	publish(t, tr, topic, numbered("k", 3)...)
	sub, msgs := join(t, tr, topic, topic, 2)
	for i := range 3 {
		expect(t, msgs, fmt.Sprintf("k%d", i)).Ack()
	}
	if err := sub.Drain(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := sub.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := c.admin.DeleteTopics(t.Context(), topic); err != nil {
		t.Fatal(err)
	}
	if _, err := c.admin.CreateTopic(t.Context(), 1, 1, nil, topic); err != nil {
		t.Fatal(err)
	}
	fresh := c.open(t)
	publish(t, fresh, topic, keyed("k", "new"))
	_, again := join(t, fresh, topic, topic, 2)
	expect(t, again, "new").Ack()
}

// A static member that returns within its session timeout is the same member, and causes no
// rebalance.
func TestStaticMemberComesBack(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	topic := c.mustTopic(t, 2)
	generation := func() (gen int32) {
		described, err := c.admin.DescribeGroups(t.Context(), topic)
		if err != nil {
			t.Fatal(err)
		}
		return int32(len(described[topic].Members))
	}
	for i := range 3 {
		tr, err := kafka.New(t.Context(), c.brokers, kafka.WithInstanceID("host-1"), kafka.WithSessionTimeout(2*patience))
		if err != nil {
			t.Fatal(err)
		}
		id := fmt.Sprint(i)
		publish(t, tr, topic, keyed("k", id))
		_, msgs := join(t, tr, topic, topic, 1)
		expect(t, msgs, id).Ack()
		if err := tr.Close(); err != nil {
			t.Fatal(err)
		}
		if n := generation(); n != 1 {
			t.Errorf("%d members after it has gone, want it to be expected back", n)
		}
	}
}

// keyOn returns a key that belongs to partition p of two and is not in the list not.
func keyOn(p int, not ...string) string { return kafka.KeyOn(p, 2, not...) }
