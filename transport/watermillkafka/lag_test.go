package watermillkafka_test

import (
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/kafkatest"
	"github.com/seambus/seambus/transport/internal/wmtest"
	"github.com/seambus/seambus/transport/watermillkafka"
)

// The deadlines of a saga wait after each other error.
func TestOnlyARefusedRightRulesTheLagOut(t *testing.T) {
	t.Parallel()
	for cause, want := range map[*kerr.Error]bool{kerr.GroupAuthorizationFailed: true, kerr.UnknownServerError: false} {
		fake, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "orders"))
		wmtest.Must(t, err)
		t.Cleanup(fake.Close)
		fake.ControlKey(int16(kmsg.OffsetFetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
			resp := r.ResponseKind().(*kmsg.OffsetFetchResponse)
			resp.ErrorCode, resp.Groups = cause.Code, []kmsg.OffsetFetchResponseGroup{{Group: "mail", ErrorCode: cause.Code}}
			return resp, nil, true
		})
		s := watermillkafka.Driver().(*watermillkafka.Settings)
		s.Brokers, s.Sarama = fake.ListenAddrs(), quick
		tr, err := s.Open(t.Context(), transport.Needs{Logger: slog.New(slog.DiscardHandler)})
		wmtest.Must(t, err)
		if _, err := tr.(transport.Lagger).Lag(t.Context(), "orders", "mail"); err == nil || errors.Is(err, errors.ErrUnsupported) != want {
			t.Errorf("%v: got %v", cause, err)
		}
		wmtest.Must(t, tr.Close())
	}
}

func TestLagCountsWhatWaitsBehindATransactionButNoMarkers(t *testing.T) {
	t.Parallel()
	s := settings(t)
	s.Create.Partitions = 1
	tr, topic := wmtest.Open(t, s, transport.Needs{}), s.Prefix+wmtest.Topic
	becomes := func(what string, least, most int64, age time.Duration) {
		t.Helper()
		await.Success(t, what, func() error {
			lag, lagErr := tr.(transport.Lagger).Lag(t.Context(), wmtest.Topic, wmtest.Group)
			state, err := tr.(transport.Inspector).Inspect(t.Context(), wmtest.Topic, wmtest.Group)
			if err = errors.Join(err, lagErr); err != nil || lag < least || lag > most || state.Lag != lag || state.Oldest.Truncate(time.Hour) != age {
				return fmt.Errorf("got %d, %+v and %v", lag, state, err)
			}
			return nil
		})
	}
	wmtest.Must(t, tr.Publisher().Publish(wmtest.Topic, wmtest.Event("a1")))
	_, messages := wmtest.Join(t, tr)
	wmtest.Next(t, messages, "a1").Ack()

	kafkatest.Transaction(t, s.Brokers, topic, 0, "dropped", time.Now())(kgo.TryAbort)
	becomes("an aborted transaction is no lag", 0, 0, 0)
	end := kafkatest.Transaction(t, s.Brokers, topic, 0, "kept", time.Now().Add(-time.Hour))
	wmtest.Must(t, tr.Publisher().Publish(wmtest.Topic, wmtest.Event("a2")))
	becomes("two messages wait", 2, 4, time.Hour)
	inTransaction := func(want time.Duration) {
		t.Helper()
		state, err := tr.(transport.Inspector).Inspect(t.Context(), wmtest.Topic, wmtest.Group)
		if err != nil || state.InTransaction.Truncate(time.Hour) != want {
			t.Errorf("got %+v and %v, want %v in a transaction", state, err, want)
		}
	}
	inTransaction(time.Hour)
	end(kgo.TryCommit)
	kept := wmtest.Next(t, messages, "kept")
	becomes("a committed transaction is lag", 2, 5, time.Hour)
	inTransaction(0)
	kept.Ack()
	wmtest.Next(t, messages, "a2").Ack()
	becomes("a marker is no lag", 0, 0, 0)
}

// A saga's deadline waits by this age, so it must be that of the oldest partition.
func TestAgeIsThatOfTheOldestPartition(t *testing.T) {
	t.Parallel()
	s := settings(t)
	tr, topic := wmtest.Open(t, s, transport.Needs{}), s.Prefix+wmtest.Topic
	wmtest.Must(t, tr.Publisher().Publish(wmtest.Topic, wmtest.Event("a1")))
	_, messages := wmtest.Join(t, tr)
	wmtest.Next(t, messages, "a1").Ack()
	client, err := kgo.NewClient(kgo.SeedBrokers(s.Brokers...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	wmtest.Must(t, err)
	defer client.Close()
	for p := range int32(4) {
		at := time.Now().Add(-time.Duration(p) * time.Hour)
		wmtest.Must(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Partition: p, Value: []byte("x"), Timestamp: at}).FirstErr())
	}
	state, err := tr.(transport.Inspector).Inspect(t.Context(), wmtest.Topic, wmtest.Group)
	if err != nil || state.Oldest < 2*time.Hour {
		t.Errorf("got %+v and %v, want an age of two hours or more", state, err)
	}
}
