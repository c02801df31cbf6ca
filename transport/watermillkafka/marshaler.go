package watermillkafka

import (
	"cmp"
	"fmt"

	"github.com/IBM/sarama"
	wmkafka "github.com/ThreeDotsLabs/watermill-kafka/v3/pkg/kafka"
	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/wmdriver"
)

// marshaler adds keys and ids to the results of the program's marshaler.
type marshaler struct{ own wmkafka.MarshalerUnmarshaler }

func (m marshaler) Marshal(topic string, msg *message.Message) (*sarama.ProducerMessage, error) {
	rec, err := m.own.Marshal(topic, msg)
	if key := transport.Key(msg); err == nil && key != "" {
		rec.Key = sarama.StringEncoder(key)
	}
	return rec, err
}

func (m marshaler) Unmarshal(rec *sarama.ConsumerMessage) (*message.Message, error) {
	msg, err := wmdriver.Unmarshal(rec, m.own.Unmarshal, wmkafka.DefaultMarshaler{}.Unmarshal)
	if err != nil {
		return nil, err
	}
	if msg.UUID == "" { // as in package kafka; a topic that is created again repeats its offsets, but not their times
		msg.UUID = cmp.Or(msg.Metadata[event.MetaID], fmt.Sprintf("%.200s:%d:%d:%d", rec.Topic, rec.Partition, rec.Offset, rec.Timestamp.UnixMilli()))
	}
	if len(rec.Key) > 0 && transport.Key(msg) == "" {
		msg.Metadata[event.MetaPartitionKey] = string(rec.Key)
	}
	return msg, nil
}
