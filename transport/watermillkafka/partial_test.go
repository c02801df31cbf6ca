package watermillkafka_test

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/wmtest"
	"github.com/seambus/seambus/transport/watermillkafka"
)

func TestSubscribeWarnsOfCommitsForOnlySomePartitions(t *testing.T) {
	t.Parallel()
	fake, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(3, "orders"))
	wmtest.Must(t, err)
	t.Cleanup(fake.Close)
	client, err := kgo.NewClient(kgo.SeedBrokers(fake.ListenAddrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	wmtest.Must(t, err)
	t.Cleanup(client.Close)
	wmtest.Must(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}, &kgo.Record{Topic: "orders", Partition: 1}).FirstErr())
	var offsets kadm.Offsets
	offsets.AddOffset("orders", 0, 1, -1)
	wmtest.Must(t, kadm.NewClient(client).CommitAllOffsets(t.Context(), "mail", offsets))

	s, log := watermillkafka.Driver().(*watermillkafka.Settings), new(await.Buffer)
	s.Brokers = fake.ListenAddrs()
	s.Sarama = quick
	tr, err := s.Open(t.Context(), transport.Needs{Logger: slog.New(slog.NewTextHandler(log, nil))})
	wmtest.Must(t, err)
	t.Cleanup(func() { wmtest.Must(t, tr.Close()) })
	sub, err := tr.Subscriber(transport.SubscriberConfig{Group: "mail"})
	wmtest.Must(t, err)
	_, err = sub.Subscribe(t.Context(), "orders")
	wmtest.Must(t, err)
	if text := log.String(); !strings.Contains(text, "commits for only some partitions") || !strings.Contains(text, "partitions=[1] ") {
		t.Errorf("the log has no warning about partition 1:\n%s", text)
	}
}
