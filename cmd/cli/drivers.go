package cli

import (
	"slices"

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
	})
}
