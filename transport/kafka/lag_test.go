package kafka_test

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport/internal/kafkatest"
	"github.com/seambus/seambus/transport/kafka"
)

// For a group without commits, all records that the topic still has count as lag.
func TestLagOfAGroupWithoutCommits(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	full := c.mustTopic(t, 2)
	prefix, topic := full[:2], full[2:]
	tr := c.open(t, kafka.WithPrefix(prefix))
	a, b := kafka.KeyOn(0, 2), kafka.KeyOn(1, 2)
	publish(t, tr, topic, keyed(a, "a1"), keyed(a, "a2"), keyed(a, "a3"), keyed(b, "b1"))
	lag := func(want int64) {
		t.Helper()
		if n, err := tr.Lag(t.Context(), topic, "new"); err != nil || n != want {
			t.Errorf("the lag is %d (%v), want %d", n, err, want)
		}
	}
	lag(4)
	gone := make(kadm.Offsets)
	gone.AddOffset(full, 0, 2, -1)
	if resp, err := c.admin.DeleteRecords(t.Context(), gone); err != nil || resp.Error() != nil {
		t.Fatal(err, resp.Error())
	}
	lag(2)
	if _, err := tr.Lag(t.Context(), topic+"-missing", "new"); !errors.Is(err, kerr.UnknownTopicOrPartition) {
		t.Errorf("got %v for a topic that is not there", err)
	}
}

// The client finds the name for an id in a cache, from which concurrent requests remove entries. This
// broker finds no topic by its id, so each such lookup fails.
func TestCommitsAreReadWithoutALookupOfTopicIDs(t *testing.T) {
	t.Parallel()
	c := newFake(t)
	topic, other := c.mustTopic(t, 1), c.mustTopic(t, 1)
	publish(t, c.open(t), topic, keyed("a", "a1"), keyed("a", "a2"), keyed("a", "a3"))
	c.commit(t, "g", 1, topic, other)
	var byID atomic.Bool
	c.fake.ControlKey(int16(kmsg.Metadata), func(r kmsg.Request) (kmsg.Response, error, bool) {
		for i, asked := range r.(*kmsg.MetadataRequest).Topics {
			if asked.Topic == nil {
				byID.Store(true)
				r.(*kmsg.MetadataRequest).Topics[i].TopicID = [16]byte{1}
			}
		}
		return nil, nil, false
	})
	for _, versions := range []kgo.Opt{nil, kgo.MaxVersions(kversion.V4_2_0()), kgo.MaxVersions(nil)} {
		tr, seen := c.open(t, kafka.WithClientOptions(versions)), 0
		lag, lagErr := tr.Lag(t.Context(), topic, "g")
		if lagErr != nil {
			t.Fatal(lagErr) // BeginWithNew would try for minutes
		}
		state, inspectErr := tr.Inspect(t.Context(), topic, "g")
		peekErr := tr.Peek(t.Context(), topic, "g", func(*message.Message) { seen++ })
		_, beginErr := tr.BeginWithNew(t.Context(), topic, "g")
		if err := errors.Join(inspectErr, peekErr, beginErr); err != nil || lag != 2 || state.Lag != 2 || seen != 2 {
			t.Errorf("Lag, Inspect and Peek find %d, %d and %d messages, want 2; errors: %v", lag, state.Lag, seen, err)
		}
	}
	if byID.Load() {
		t.Error("the client has looked up a topic by its id")
	}
}

// The deadlines of a saga wait after each other error.
func TestOnlyARefusedRightRulesTheLagOut(t *testing.T) {
	t.Parallel()
	for cause, want := range map[*kerr.Error]bool{kerr.GroupAuthorizationFailed: true, kerr.UnknownServerError: false} {
		c := newFake(t)
		c.fake.ControlKey(int16(kmsg.OffsetFetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
			resp := r.ResponseKind().(*kmsg.OffsetFetchResponse)
			resp.Groups = []kmsg.OffsetFetchResponseGroup{{Group: "g", ErrorCode: cause.Code}}
			return resp, nil, true
		})
		if _, err := c.open(t).Lag(t.Context(), c.mustTopic(t, 1), "g"); !errors.Is(err, cause) || errors.Is(err, errors.ErrUnsupported) != want {
			t.Errorf("%v: got %v", cause, err)
		}
	}
}

// Transactions of other producers end with markers, which are records but not messages. If a group
// has handled all messages, its lag must be 0, even if the last transaction was aborted.
func TestTransactionsLeaveNoLag(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	topic := c.mustTopic(t, 1)
	producer, err := kgo.NewClient(kgo.SeedBrokers(c.brokers...), kgo.TransactionalID(topic), kgo.DefaultProduceTopic(topic))
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	transaction := func(id string, end kgo.TransactionEndTry) {
		t.Helper()
		if err := producer.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		rec := kgo.KeySliceRecord([]byte("k"), []byte(id))
		rec.Headers = []kgo.RecordHeader{{Key: "_watermill_message_uuid", Value: []byte(id)}}
		if err := producer.ProduceSync(t.Context(), rec).FirstErr(); err != nil {
			t.Fatal(err)
		}
		if err := producer.EndTransaction(t.Context(), end); err != nil {
			t.Fatal(err)
		}
	}
	tr := c.open(t)
	_, msgs := join(t, tr, topic, "g-"+topic, 4)
	behind := func() {
		t.Helper()
		await.That(t, "nothing is behind", func() bool {
			n, err := tr.Lag(t.Context(), topic, "g-"+topic)
			return err == nil && n == 0
		})
	}
	transaction("kept", kgo.TryCommit)
	expect(t, msgs, "kept").Ack()
	behind()
	transaction("dropped", kgo.TryAbort)
	behind()
	transaction("last", kgo.TryCommit)
	expect(t, msgs, "last").Ack()
	behind()
}

func TestEventsBehindAnOpenTransactionAreLag(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	topic, group, tr := c.mustTopic(t, 2), unique("g"), c.open(t)
	end := kafkatest.Transaction(t, c.brokers, topic, 1, "theirs", time.Now().Add(-time.Minute))
	free, held := kafka.KeyOn(0, 2), kafka.KeyOn(1, 2)
	publish(t, tr, topic, keyed(free, "skipped"), keyed(held, "a1"), keyed(held, "a2"))
	beginWithNew(t, tr, topic, group) // it must not skip a record that is not committed yet

	seen := 0
	lag, lagErr := tr.Lag(t.Context(), topic, group)
	state, inspectErr := tr.Inspect(t.Context(), topic, group)
	peekErr := tr.Peek(t.Context(), topic, group, func(*message.Message) { seen++ })
	if err := errors.Join(lagErr, inspectErr, peekErr); err != nil || lag != 3 || state.Lag != 3 || seen != 3 || state.Oldest < time.Minute || state.InTransaction != state.Oldest {
		t.Errorf("Lag and Peek find %d and %d messages, and Inspect %+v; want 3, a minute old; errors: %v", lag, seen, state, err)
	}

	_, msgs := join(t, tr, topic, group, 1)
	end(kgo.TryAbort)
	expect(t, msgs, "a1").Ack()
	expect(t, msgs, "a2").Ack()
	await.That(t, "nothing is behind", func() bool {
		n, err := tr.Lag(t.Context(), topic, group)
		return err == nil && n == 0
	})
}

func TestOpenTransactionExplainsNoEventBeforeIt(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	topic, tr := c.mustTopic(t, 1), c.open(t)
	publish(t, tr, topic, keyed("a", "a1"))
	end := kafkatest.Transaction(t, c.brokers, topic, 0, "theirs", time.Now().Add(-time.Minute))
	defer end(kgo.TryAbort)
	if state, err := tr.Inspect(t.Context(), topic, unique("g")); err != nil || state.Lag != 2 || state.Oldest < 0 || state.InTransaction != 0 {
		t.Errorf("Inspect = %+v, %v", state, err)
	}
}

// A member of this group begins at the oldest record.
func TestCommitBeyondTheEndHidesNoLag(t *testing.T) {
	t.Parallel()
	c := newFake(t)
	topic, tr := c.mustTopic(t, 1), c.open(t)
	publish(t, tr, topic, keyed("a", "a1"))
	c.commit(t, "g", 5, topic)
	if n, err := tr.Lag(t.Context(), topic, "g"); err != nil || n != 1 {
		t.Errorf("the lag is %d (%v), want 1", n, err)
	}
}
