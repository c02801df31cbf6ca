package withbrokers_test

import (
	"testing"

	"go.uber.org/goleak"
	_ "modernc.org/sqlite" // registers the driver sqlite

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/testkit/configtest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/sqllog"
	"github.com/seambus/seambus/transport/sqs"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// configDir is the directory of package config.
const configDir = "../../../config/"

func drivers() []transport.Driver {
	return []transport.Driver{memory.Driver, kafka.Driver, sqs.Driver, sqllog.Driver}
}

// parse is configtest.Parse with the drivers of Kafka and SQS.
func parse(t *testing.T, text string, opts ...config.Option) (*config.Config, error) {
	t.Helper()
	return configtest.Parse(t, text, append(opts, config.WithDrivers(kafka.Driver, sqs.Driver))...)
}

// examine is configtest.Examine with the driver of Kafka.
func examine(t *testing.T, text string, opts ...config.Option) ([]config.Seen, string) {
	t.Helper()
	return configtest.Examine(t, text, append(opts, config.WithDrivers(kafka.Driver))...)
}
