// Command jobs is one application with all recipes of docs/guide/jobs.md, each in its own file. It runs
// as a web process (web.go) or as a worker (worker.go). Start both in this directory:
//
//	go run . --role web --listen 127.0.0.1:8080
//	go run . --role worker
//	curl -X PUT 127.0.0.1:8080/invoices/acme/2026-01
//	curl 127.0.0.1:8080/balances/acme
//
// For PostgreSQL, set SEAMBUS_DATABASES_MAIN_URL, and first run `seambus migrate up` and `seambus create`.
package main

import (
	"context"
	"database/sql"
	_ "embed"
	"errors"
	"flag"
	"log"
	"net/http"

	_ "github.com/jackc/pgx/v5/stdlib"
	_ "modernc.org/sqlite"

	"github.com/seambus/seambus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/sqllog"
)

func main() {
	role := flag.String("role", "worker", "web or worker")
	address := flag.String("listen", "127.0.0.1:0", "address of the HTTP server")
	remote := flag.String("remote", "", "URL of a server that gets the calls of the jobs (default: only log them)")
	flag.Parse()
	if *role != "web" && *role != "worker" {
		log.Fatalf("--role is %q, want web or worker", *role)
	}
	if err := run(context.Background(), *role, *address, Remote{*remote, http.DefaultClient}); err != nil {
		log.Fatal(err)
	}
}

// Service has what both roles work with.
type Service struct {
	DB           *sql.DB
	Outbox, Bulk *outbox.Outbox
}

func run(ctx context.Context, role, address string, remote Remote) error {
	part := config.WithoutWatchers()
	if role == "web" {
		part = config.WithoutHandlers()
	}
	app, err := seambus.Open(ctx, "seambus.yaml", config.WithDrivers(sqllog.Driver), part)
	if err != nil {
		return err
	}
	s := Service{DB: app.DB("main"), Outbox: app.Outbox("default"), Bulk: app.Outbox("bulk")}
	if err := s.createTables(ctx); err != nil {
		return errors.Join(err, app.Close())
	}
	if role == "web" {
		return app.Serve(ctx, address, s.Web(app.Bus())) // the routes, and a cache
	}
	s.Worker(app.Bus(), remote)         // the handlers, and a nightly schedule
	return app.Serve(ctx, address, nil) // only /healthz and /readyz
}

//go:embed tables.sql
var tables string

// createTables stands for your migration tool.
func (s Service) createTables(ctx context.Context) error {
	_, err := s.DB.ExecContext(ctx, tables)
	if err != nil { // PostgreSQL fails if another process has created them at the same time
		_, err = s.DB.ExecContext(ctx, tables)
	}
	return err
}
