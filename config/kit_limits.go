package config

import (
	"cmp"
	"slices"

	"github.com/seambus/seambus/config/internal/file"
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/transport"
)

// A test usually does not link its service's transport drivers, so the kit needs their default size
// limits. A test in cmd/cli compares these values with the drivers.
var defaultMessageBytes = map[string]int{
	"kafka": 1_000_000, "watermill-kafka": 1_000_000, "watermill-sql": 1_000_000,
	"sql": 1 << 20, "nats": 1 << 20, "rabbitmq": 1 << 20, "amqp": 1 << 20, "amqps": 1 << 20, "sqs": 1 << 20, "watermill-sqs": 1 << 20,
}

const (
	snsMessageBytes = 256 << 10
	sqsReserve      = 2048 // for the encoding of headers
)

// limitsByTopic returns the size limit of each routed topic, and that of all others under the empty name.
func (c *Config) limitsByTopic() map[string]transport.Limits {
	all := make(map[string]transport.Limits)
	add := func(topic string) {
		for _, b := range c.brokers() {
			l, lowest := c.limitsOf(b), all[topic].MessageBytes
			if broker.Route(c.Route(topic)).Uses(b.name) && (lowest == 0 || l.MessageBytes > 0 && l.MessageBytes < lowest) {
				all[topic] = l
			}
		}
	}
	add("")
	for topic := range c.Topics {
		add(topic)
	}
	return all
}

// limitsOf returns the limits of a transport. They are zero if they are unknown.
func (c *Config) limitsOf(b namedTransport) transport.Limits {
	if b.settings().Promises() {
		return b.settings().Capabilities().Limits
	}
	value := func(key string) string {
		if path := slices.Concat(b.path, []string{b.Name, key}); c.in().file.Has(path...) {
			return c.in().file.Value(path...)
		}
		return ""
	}
	bytes, known := defaultMessageBytes[b.Name]
	if b.Name == "sqs" && value("fanout") != "" {
		bytes = snsMessageBytes
	}
	if set, err := file.Size(cmp.Or(value("max_message_bytes"), value("message_bytes"))); err == nil && known {
		bytes = int(set)
	}
	if b.Name == "sqs" || b.Name == "watermill-sqs" {
		bytes -= sqsReserve
	}
	return transport.Limits{MessageBytes: bytes}
}
