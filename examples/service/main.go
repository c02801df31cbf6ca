// Service is a complete service to copy: pgx, a configuration file, metrics, probes and a clean
// shutdown. This file has all of its glue, and shop.go its business. See README.md.
package main

import (
	"cmp"
	"context"
	"log"
	"net/http"
	"os"
	_ "time/tzdata" // all time zones, whichever the system has

	"github.com/seambus/seambus"
	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/config/pgxdb"
	"github.com/seambus/seambus/prom"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/sqllog"
)

func main() {
	if err := run(context.Background(), cmp.Or(os.Getenv("LISTEN"), "127.0.0.1:8080")); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, address string) error {
	app, err := seambus.Open(ctx, "seambus.yaml", config.WithDrivers(sqllog.Driver, kafka.Driver), pgxdb.WithPools())
	if err != nil {
		return err
	}
	shop := Shop{Pool: pgxdb.Pool(app.DB("main")), Outbox: app.Outbox("default")}
	bus.Handle(app.Bus(), Orders, "billing", WriteInvoice)

	mux := http.NewServeMux()
	mux.HandleFunc("POST /orders", shop.PostOrder)
	mux.Handle("GET /metrics", prom.Handler())
	return app.Serve(ctx, address, mux)
}
