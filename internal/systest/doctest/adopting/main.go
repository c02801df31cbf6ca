// Command adopting is the service of docs/guide/first-service.md.
package main

import (
	"context"
	"errors"
	"log"
	"net/http"

	_ "modernc.org/sqlite"

	"github.com/seambus/seambus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/transport/sqllog"
)

func main() {
	if err := run(context.Background(), "127.0.0.1:8080"); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, address string) error {
	app, err := seambus.Open(ctx, "seambus.yaml", config.WithDrivers(sqllog.Driver))
	if err != nil {
		return err
	}
	if _, err := app.DB("main").ExecContext(ctx, tables); err != nil {
		return errors.Join(err, app.Close())
	}
	registerBilling(app.Bus())

	mux := http.NewServeMux()
	mux.HandleFunc("POST /orders/{id}", func(w http.ResponseWriter, r *http.Request) {
		if err := placeOrder(r.Context(), app.Outbox("default"), r.PathValue("id")); err != nil {
			log.Print("order not placed: ", err)
			w.WriteHeader(http.StatusInternalServerError)
		}
	})
	return app.Serve(ctx, address, mux) // until Ctrl-C
}
