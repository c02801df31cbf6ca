// Command jobs has the recipes of docs/guide/jobs.md, one in each file. This file runs as a web
// process or as a worker. Start both in this directory, because they read web.yaml and worker.yaml:
//
//	go run . --role web --listen 127.0.0.1:8080
//	go run . --role worker
//	curl -X PUT 127.0.0.1:8080/invoices/acme/2026-01
//
// The tests run the other recipes.
package main

import (
	"context"
	"database/sql"
	"flag"
	"log"
	"net/http"
	_ "time/tzdata" // a schedule may name any time zone

	_ "modernc.org/sqlite"

	"github.com/seambus/seambus"
	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/sqllog"
)

func main() {
	role := flag.String("role", "worker", "web or worker")
	address := flag.String("listen", "127.0.0.1:0", "address of the HTTP server")
	flag.Parse()
	if err := run(context.Background(), *role, *address); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, role, address string) error {
	app, err := seambus.Open(ctx, role+".yaml", config.WithDrivers(sqllog.Driver))
	if err != nil {
		return err
	}
	if role == "web" {
		return app.Serve(ctx, address, routes(app.Outbox("default")))
	}
	bus.Handle(app.Bus(), Invoices, "billing", writeInvoice)
	return app.Serve(ctx, address, nil) // only /healthz and /readyz
}

func routes(box *outbox.Outbox) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("PUT /invoices/{customer}/{month}", func(w http.ResponseWriter, r *http.Request) {
		ctx, job := r.Context(), InvoiceDue{Customer: r.PathValue("customer"), Month: r.PathValue("month")}
		if err := box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, Invoices, job) }); err != nil {
			log.Print(err)
			http.Error(w, "the job was not stored", http.StatusInternalServerError)
			return
		}
		w.WriteHeader(http.StatusAccepted)
	})
	return mux
}

func writeInvoice(_ context.Context, e InvoiceDue) error {
	log.Printf("write the invoice of %s for %s", e.Customer, e.Month)
	return nil
}
