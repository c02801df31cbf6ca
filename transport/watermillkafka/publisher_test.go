package watermillkafka_test

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/wmtest"
)

func TestOnlyTheEventThatIsTooLargeAloneFailsForGood(t *testing.T) {
	t.Parallel()
	const events, large = 12, 5
	s := settings(t)
	s.Sarama = func(c *sarama.Config) {
		quick(c)
		c.Producer.Flush.Messages, c.Producer.Flush.Frequency = events, time.Hour // all are in one batch
	}
	admin, err := sarama.NewClusterAdmin(s.Brokers, sarama.NewConfig())
	wmtest.Must(t, err)
	defer admin.Close()
	wmtest.Must(t, admin.CreateTopic(s.Prefix+wmtest.Topic, &sarama.TopicDetail{
		NumPartitions: 1, ReplicationFactor: 1, ConfigEntries: map[string]*string{"max.message.bytes": new("50000")},
	}, false))
	tr := wmtest.Open(t, s, transport.Needs{})

	msgs := make([]*message.Message, events)
	for i := range msgs {
		msgs[i] = wmtest.Event(fmt.Sprintf("%c1", 'a'+i))
		msgs[i].Payload = bytes.Repeat([]byte("x"), 20_000)
	}
	msgs[large].Payload = bytes.Repeat([]byte("x"), 60_000)
	failed := transport.Failed(tr.Publisher().Publish(wmtest.Topic, msgs...), events)
	if len(failed) != 1 || !errors.Is(failed[large], transport.ErrTooLarge) {
		t.Errorf("failures are %v, want only that message %d is too large", failed, large)
	}
}
