package watermillkafka_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/IBM/sarama"
	wmkafka "github.com/ThreeDotsLabs/watermill-kafka/v3/pkg/kafka"
	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/wmtest"
	"github.com/seambus/seambus/transport/watermillkafka"
)

// framed is a team's own format: the value begins with a version.
type framed struct{ wmkafka.MarshalerUnmarshaler }

func (f framed) Marshal(topic string, msg *message.Message) (*sarama.ProducerMessage, error) {
	rec, err := f.MarshalerUnmarshaler.Marshal(topic, msg)
	rec.Value = sarama.StringEncoder("v1:" + string(msg.Payload))
	return rec, err
}

func (f framed) Unmarshal(rec *sarama.ConsumerMessage) (*message.Message, error) {
	if !bytes.HasPrefix(rec.Value, []byte("v1:")) {
		return nil, errors.New("no version")
	}
	msg, err := f.MarshalerUnmarshaler.Unmarshal(rec)
	msg.Payload = msg.Payload[3:]
	return msg, err
}

func TestPlainWatermillIsOnTheOtherSide(t *testing.T) {
	t.Parallel()
	s := settings(t)
	topic, group := s.Prefix+"shop.Orders", s.Prefix+"Billing_v2"
	keyed := wmkafka.NewWithPartitioningMarshaler(func(_ string, m *message.Message) (string, error) { return m.Metadata["customer"], nil })
	s.Topics, s.Groups, s.Marshaler = map[string]string{wmtest.Topic: topic}, map[string]string{wmtest.Group: group}, framed{keyed}
	tr := wmtest.Open(t, s, transport.Needs{})
	wmtest.Must(t, tr.Publisher().Publish(wmtest.Topic, wmtest.Event("a1"), wmtest.Event("a2")))

	client := wmkafka.DefaultSaramaSubscriberConfig()
	client.Consumer.Offsets.Initial = sarama.OffsetOldest
	quick(client)
	old, err := wmkafka.NewSubscriber(wmkafka.SubscriberConfig{Brokers: s.Brokers, ConsumerGroup: group, Unmarshaler: s.Marshaler, OverwriteSaramaConfig: client}, nil)
	wmtest.Must(t, err)
	defer old.Close()
	messages, err := old.Subscribe(t.Context(), topic)
	wmtest.Must(t, err)
	got := wmtest.Next(t, messages, "a1")
	if key, _ := wmkafka.MessageKeyFromCtx(got.Context()); !got.Equals(wmtest.Event("a1")) || string(key) != "a" {
		t.Errorf("Watermill got %v with key %q", got, key)
	}
	got.Ack()
	wmtest.Next(t, messages, "a2")
	wmtest.Must(t, old.Close())

	for i, format := range []wmkafka.Marshaler{keyed, s.Marshaler} {
		pub, err := wmkafka.NewPublisher(wmkafka.PublisherConfig{Brokers: s.Brokers, Marshaler: format}, nil)
		wmtest.Must(t, err)
		msg := message.NewMessage(fmt.Sprint("old", i), []byte("plain"))
		msg.Metadata["customer"] = "a"
		wmtest.Must(t, errors.Join(pub.Publish(topic, msg), pub.Close()))
	}
	_, messages = wmtest.Join(t, tr)
	wmtest.Next(t, messages, "a2").Ack() // the group continues where it was
	unreadable := wmtest.Next(t, messages, "old0")
	_, err = event.FromMessage(unreadable)
	wmtest.Says(t, err, "unreadable")
	unreadable.Ack()
	if got := wmtest.Next(t, messages, "old1"); string(got.Payload) != "plain" || transport.Key(got) != "a" {
		t.Errorf("got %v", got)
	}
}

// either returns the messages of two members.
func either(t *testing.T, channels ...<-chan *message.Message) <-chan *message.Message {
	all := make(chan *message.Message)
	for _, messages := range channels {
		go func() {
			for msg := range messages {
				select {
				case all <- msg:
				case <-t.Context().Done():
				}
			}
		}()
	}
	return all
}

func TestRebalanceTakesAnUnfinishedMessageAwayWithoutAnAck(t *testing.T) {
	t.Parallel()
	s := settings(t)
	s.RevokeGrace = 0
	tr := wmtest.Open(t, s, transport.Needs{})
	wmtest.Must(t, tr.Publisher().Publish(wmtest.Topic, wmtest.Event("a1"), wmtest.Event("a2")))
	_, one := wmtest.Join(t, tr)
	running := wmtest.Next(t, one, "a1")
	_, two := wmtest.Join(t, tr)
	await.That(t, "the handler loses its lease", func() bool { return errors.Is(context.Cause(running.Context()), transport.ErrLeaseLost) })
	running.Ack()
	wmtest.Next(t, either(t, one, two), "a1")
}

func TestLogins(t *testing.T) {
	t.Parallel()
	for _, mechanism := range []string{"plain", "scram256", "scram512"} {
		s := settings(t)
		s.Brokers = []string{testlevel.Server(t, "SEAMBUS_TEST_KAFKA_SASL_TLS_BROKERS")}
		s.TLS = &watermillkafka.TLSSettings{CA: testlevel.Server(t, "SEAMBUS_TEST_KAFKA_CERTIFICATE")}
		s.SASL = &watermillkafka.SASLSettings{Mechanism: mechanism, User: "admin", Password: transport.NewSecret("secret")}
		wmtest.Must(t, s.Examine(t.Context(), transport.Needs{}))
	}
}

func TestMissingTopicIsNamedAndNotCreatedByACheck(t *testing.T) {
	t.Parallel()
	s, needs := settings(t), transport.Needs{Publishes: []string{wmtest.Topic}}
	wmtest.Must(t, s.Examine(t.Context(), needs))
	s.Create = nil
	wmtest.Says(t, s.Examine(t.Context(), needs), s.Prefix+wmtest.Topic, "set create")
	wmtest.Says(t, wmtest.Open(t, s, needs).Publisher().Publish(wmtest.Topic, wmtest.Event("a1")), "set create")
}

func TestUnsafeSettingsAreRefusedTogether(t *testing.T) {
	t.Parallel()
	s := watermillkafka.Driver().(*watermillkafka.Settings)
	s.Topics = map[string]string{"a": "same", "b": "same", "c": "no spaces"}
	s.Sarama = func(c *sarama.Config) {
		c.Producer.RequiredAcks, c.Producer.Partitioner = sarama.WaitForLocal, sarama.NewRoundRobinPartitioner
	}
	_, err := s.Open(t.Context(), transport.Needs{})
	wmtest.Says(t, err, "topics.b", "topics.c", "WaitForAll", "hash partitioner")
}

func TestLoginOfSaramaNeedsTLSToo(t *testing.T) {
	t.Parallel()
	for _, secure := range []bool{true, false} {
		s := watermillkafka.Driver().(*watermillkafka.Settings)
		s.Sarama = func(c *sarama.Config) { c.Net.SASL.Enable, c.Net.TLS.Enable = true, secure }
		if err := s.Check(); (err == nil) != secure {
			t.Errorf("with TLS = %t: got %v", secure, err)
		}
	}
}
