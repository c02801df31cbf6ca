package cli

import (
	"maps"
	"slices"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/nodriver"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka/mskiam"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/nats"
	"github.com/seambus/seambus/transport/rabbitmq"
	"github.com/seambus/seambus/transport/sqllog"
	"github.com/seambus/seambus/transport/sqs"
	"github.com/seambus/seambus/transport/watermillkafka"
	"github.com/seambus/seambus/transport/watermillsql"
	"github.com/seambus/seambus/transport/watermillsqs"
)

// ownDrivers are the drivers that the program has passed to [Main].
type ownDrivers []transport.Driver

// drivers returns own and the drivers of Seambus. Package config takes the first one of a scheme.
func drivers(own ...transport.Driver) []transport.Driver {
	return slices.Concat(own, []transport.Driver{
		memory.Driver, mskiam.Driver, sqs.Driver, sqllog.Driver, nats.Driver, rabbitmq.Driver, watermillkafka.Driver, watermillsqs.Driver, watermillsql.Driver,
		nodriver.Driver,
	})
}

func lacksDriver(t config.Transport) bool {
	_, lacks := t.Settings.(nodriver.Settings)
	return lacks
}

// withoutDrivers names the transports of a configuration for which the command has no driver.
func withoutDrivers(cfg *config.Config) (unknown []config.Problem) {
	all := transportsOf(cfg)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if !lacksDriver(all[name]) {
			continue
		}
		key := "transport"
		if _, named := cfg.Transports[name]; named {
			key = "transports." + name
		}
		text := "this CLI has no driver for " + all[name].Name + ", so its settings, guarantees and broker were not checked"
		unknown = append(unknown, config.Problem{Key: key, Text: text, Remedy: nodriver.Remedy})
	}
	return unknown
}
