// Package platform runs each service of the company in the same way.
package platform

import (
	"context"
	"errors"
	"net/http"

	"github.com/google/wire"
	_ "github.com/jackc/pgx/v5/stdlib" // for postgres://
	"go.opentelemetry.io/contrib/instrumentation/net/http/otelhttp"
	_ "modernc.org/sqlite" // for sqlite://

	"github.com/seambus/seambus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/config/wireset"
	"github.com/seambus/seambus/prom"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/sqs"
)

// Providers supplies the app, its components and its database to a service's constructors.
var Providers = wire.NewSet(wireset.App, wireset.DBOf)

// Injector builds a service: it registers the handlers of events, and returns the HTTP routes.
type Injector func(context.Context, *seambus.App) (http.Handler, error)

// Run builds a service and runs it until ctx is canceled or the process receives SIGTERM or SIGINT.
func Run(ctx context.Context, address string, build Injector) error {
	stopTracing, err := startTracing(ctx)
	if err != nil {
		return err
	}
	defer stopTracing()

	app, err := seambus.Open(ctx, "seambus.yaml",
		config.WithDrivers(memory.Driver, kafka.Driver, sqs.Driver),
		config.WithBusOptions(BusOptions()...))
	if err != nil {
		return err
	}
	routes, err := build(ctx, app)
	if err != nil {
		return errors.Join(err, app.Close())
	}

	mux := http.NewServeMux()
	mux.Handle("GET /metrics", prom.Handler())
	mux.Handle("/", otelhttp.NewHandler(routes, "request"))
	return app.Serve(ctx, address, mux)
}
