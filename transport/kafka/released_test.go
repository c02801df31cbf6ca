package kafka_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/released"
)

func TestReleasedRecordsAreRead(t *testing.T) {
	t.Parallel()
	released.Messages(t, "kafka", func(t *testing.T, events []*event.Envelope, records []*kgo.Record) {
		c := newFake(t)
		topic := c.mustTopic(t, 1)
		for _, r := range records {
			r.Topic = topic
		}
		c.produce(t, records...)
		_, msgs := join(t, c.open(t), topic, "billing", 1)
		released.Receive(t, events, msgs)
	})
}
