package main

import (
	"context"
	"database/sql"
	"embed"
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/examples/fulfillment/contract"
	"github.com/seambus/seambus/examples/fulfillment/monolith"
	"github.com/seambus/seambus/examples/fulfillment/seam"
	"github.com/seambus/seambus/examples/fulfillment/service"
	"github.com/seambus/seambus/examples/internal/apart"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/nats"
	"github.com/seambus/seambus/transport/rabbitmq"
	"github.com/seambus/seambus/transport/sqllog"
	"github.com/seambus/seambus/transport/sqs"
	"github.com/seambus/seambus/transport/watermillkafka"
	"github.com/seambus/seambus/transport/watermillsql"
	"github.com/seambus/seambus/transport/watermillsqs"
)

// configurations holds the configuration files that --transport selects.
//
//go:embed memory.yaml sql.yaml kafka.yaml nats.yaml rabbitmq.yaml sqs.yaml
var configurations embed.FS

// subscription is the name of the service's subscription in a configuration.
var subscription = contract.Orders.Name() + "/" + service.Group

// newConfig reads the configuration of the service and its broker.
func newConfig(o options, p prefix, db service.DB) (*config.Config, error) {
	load := func(opts ...config.Option) (*config.Config, error) {
		opts = append(opts, config.WithDrivers(memory.Driver, sqllog.Driver, kafka.Driver, sqs.Driver, nats.Driver, rabbitmq.Driver,
			watermillkafka.Driver, watermillsqs.Driver, watermillsql.Driver), config.WithDatabase("service", db.DB))
		if o.config != "" {
			return config.Load(o.config, opts...)
		}
		text, err := configurations.ReadFile(o.transport + ".yaml")
		if err != nil {
			return nil, fmt.Errorf("--transport is %.20q, want memory, sql, kafka, nats, rabbitmq or sqs", o.transport)
		}
		if o.transport == "memory" || o.transport == "sql" { // no broker address is needed, so environment variables have no effect
			opts = append(opts, config.WithEnvironment([]string{}))
		}
		return config.Parse(o.transport+".yaml", text, opts...)
	}
	cfg, err := load()
	if err != nil {
		return nil, err
	}
	if _, ok := external(cfg); ok && (o.chaosSet || o.serve != "") {
		return nil, errors.New("--chaos and --serve need the built-in monolith, but this configuration takes orders from an external queue")
	}
	return load(config.WithSet(namesOf(cfg.Transport.Settings, string(p))))
}

// prefix begins all names on the broker. Runs with the same databases have the same prefix.
type prefix string

// newPrefix returns the prefix that is stored in the database. If no prefix is stored, it stores a new
// one.
func newPrefix(ctx context.Context, db monolith.DB) (prefix, error) {
	if _, err := db.ExecContext(ctx, `CREATE TABLE IF NOT EXISTS run (name VARCHAR(40) NOT NULL)`); err != nil {
		return "", fmt.Errorf("run: %w", err)
	}
	var name string
	err := db.QueryRowContext(ctx, `SELECT MIN(name) FROM run HAVING COUNT(*) > 0`).Scan(&name)
	if errors.Is(err, sql.ErrNoRows) {
		name = fmt.Sprintf("run-%08x-", rand.Uint32())
		_, err = db.ExecContext(ctx, `INSERT INTO run (name) VALUES ('`+name+`')`)
	}
	if err != nil {
		return "", fmt.Errorf("run: %w", err)
	}
	return prefix(name), nil
}

// namesOf returns settings that add the prefix to all names on the broker, including the monolith's
// queue. The broker may run longer than this program, so each run needs its own names.
func namesOf(s transport.Settings, run string) config.Set {
	set := apart.Names(s, run)
	if s, ok := s.(*sqs.Settings); ok && s.Queues[subscription].External {
		set = append(set, "transport.sqs.queues."+subscription+".name="+run+s.Queues[subscription].Name)
	}
	return set
}

// external returns the queue from which the orders come, if the configuration marks it as external.
func external(cfg *config.Config) (seam.Queue, bool) {
	s, ok := cfg.Transport.Settings.(*sqs.Settings)
	if !ok || !s.Queues[subscription].External {
		return seam.Queue{}, false
	}
	return seam.Queue{Name: s.Queues[subscription].Name, Region: s.Region, Endpoint: s.Endpoint}, true
}
