package kafka_test

import (
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/transport/kafka"
)

func TestBatchesHaveTheChosenCompression(t *testing.T) {
	t.Parallel()
	c := newFake(t, kfake.SeedTopics(1, "orders"))
	names := []string{"none", "gzip", "snappy", "lz4", "zstd"} // in the order of their numbers in the protocol
	for _, name := range names {
		publish(t, fromFile(t, "kafka://%s?compression=%s", c.brokers[0], name), "orders", keyed("k", strings.Repeat("x", 200)))
	}
	for i, r := range c.records(t, "orders", len(names)) {
		if got := names[r.Attrs.CompressionType()]; got != names[i] {
			t.Errorf("got %s, want %s", got, names[i])
		}
	}
}

type onNewClient func(*kgo.Client)

func (f onNewClient) OnNewClient(c *kgo.Client) { f(c) }

func TestClientOptionsApplyButKeepThePromises(t *testing.T) {
	t.Parallel()
	s, clients := settings(newFake(t, kfake.SeedTopics(1, "orders"))), make(chan *kgo.Client, 100)
	s.Client = &kafka.ClientSettings{Rack: "a", IdleTimeout: time.Minute, ProduceTimeout: time.Hour}
	s.ClientOptions = []kgo.Opt{nil, kgo.RequiredAcks(kgo.AllISRAcks()), kgo.MaxBufferedRecords(1), kgo.WithHooks(onNewClient(func(c *kgo.Client) { clients <- c }))}
	tr, err := s.Open(t.Context(), needs())
	if err != nil {
		t.Fatal(err)
	}
	defer tr.Close()
	connectAgain(t, tr) // with a buffer of one record this would fail
	_, msgs := join(t, tr, "orders", "billing", 1)
	expect(t, msgs, "1").Ack()
	if len(clients) < 3 {
		t.Fatalf("the hook saw %d clients, want two producers and a consumer", len(clients))
	}
	for range len(clients) {
		if c := <-clients; c.OptValue(kgo.Rack) != "a" || c.OptValue(kgo.ConnIdleTimeout) != time.Minute || c.OptValue(kgo.ProduceRequestTimeout) != time.Hour {
			t.Error("a client lacks the settings")
		}
	}
}

func TestHarmfulClientOptionsAreRefused(t *testing.T) {
	t.Parallel()
	c := newFake(t)
	_, err := kafka.New(t.Context(), c.brokers, kafka.WithCompression("zip"), kafka.WithClientOptions(
		kgo.ConsumerGroup("g"), kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite(), kgo.TransactionalID("t"), kgo.ManualFlushing(), kgo.DefaultProduceTopic("t"),
		kgo.ConsumeTopics("t"), kgo.ConsumeRegex(), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"t": {0: kgo.NewOffset()}})))
	wants(t, err, `compression is "zip"`, "option 1: the transport manages its groups", "option 2", "DisableIdempotentWrite", "TransactionalID", "ManualFlushing",
		"DefaultProduceTopic", "ConsumeTopics", "ConsumeRegex", "ConsumePartitions")
	s := settings(c)
	s.TLS, s.ClientOptions = &kafka.TLSSettings{}, []kgo.Opt{kgo.Dialer(new(net.Dialer).DialContext)}
	wants(t, s.Check(), "would override the tls setting")
}
