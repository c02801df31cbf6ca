// Package apart gives each run of an example its own names on the broker.
package apart

import (
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/nats"
	"github.com/seambus/seambus/transport/rabbitmq"
	"github.com/seambus/seambus/transport/sqs"
	"github.com/seambus/seambus/transport/watermillkafka"
	"github.com/seambus/seambus/transport/watermillsqs"
)

// Names returns a setting that adds the prefix run to all names on the broker. If the configuration
// file sets a prefix, Names returns nil. Without a prefix, a run would receive messages that belong
// to other databases.
func Names(s transport.Settings, run string) config.Set {
	switch s := s.(type) {
	case *kafka.Settings:
		if s.Prefix == "" {
			return config.Set{"transport.kafka.prefix=" + run}
		}
	case *watermillkafka.Settings:
		if s.Prefix == "" {
			return config.Set{"transport.watermill-kafka.prefix=" + run}
		}
	case *watermillsqs.Settings:
		if s.Prefix == "" {
			return config.Set{"transport.watermill-sqs.prefix=" + run}
		}
	case *nats.Settings:
		if s.Prefix == "" {
			return config.Set{"transport.nats.prefix=" + run}
		}
	case *rabbitmq.Settings:
		if s.Prefix == "" {
			return config.Set{"transport.rabbitmq.prefix=" + run}
		}
	case *sqs.Settings:
		if s.Prefix == "" {
			return config.Set{"transport.sqs.prefix=" + run}
		}
	}
	return nil
}
