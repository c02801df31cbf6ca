// Command checkout runs orders through a saga that waits for payment and stock, and checks that each
// order is completed or compensated exactly once. It needs no server. Read checkout.go first.
//
// To begin a service of your own, copy examples/service.
package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/seambus/seambus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/examples/internal/sqlitefile"
	"github.com/seambus/seambus/transport/memory"
)

const settings = `version: 1
service: /shop
outboxes: {shop: {lease: 2s}}
inbox: {}
transport: `

func main() {
	ctx, release := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, 200)
	release()
	if err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, orders int) error {
	dir, remove, err := sqlitefile.Dir("", "checkout")
	if err != nil {
		return err
	}
	defer remove()
	db, closeDB, err := sqlitefile.Open(filepath.Join(dir, "shop.db"))
	if err != nil {
		return err
	}
	defer closeDB()
	app, err := open(ctx, dir, db, "memory", config.WithDrivers(memory.Driver))
	if err != nil {
		return err
	}
	defer app.Close()
	if _, err := db.ExecContext(ctx, createLedger); err != nil {
		return err
	}
	for n := range orders {
		if err := place(ctx, app.Outbox("shop"), n); err != nil {
			return err
		}
	}

	running, stop := context.WithTimeout(ctx, 2*time.Minute)
	defer stop()
	go func() {
		defer stop()
		for range time.Tick(200 * time.Millisecond) {
			if r, err := audit(running, db, orders); err != nil || r.wrong == 0 {
				return
			}
		}
	}()
	if err := app.Run(running); err != nil {
		return err
	}
	r, err := audit(ctx, db, orders)
	if err != nil || r.wrong > 0 {
		return errors.Join(err, errors.New(r.String()))
	}
	fmt.Printf("orders %d · %v\neach order was completed or compensated exactly once\n", orders, r)
	return nil
}

// open writes the configuration file to dir, so that the example runs in any directory.
func open(ctx context.Context, dir string, db *sql.DB, transport string, opts ...config.Option) (*seambus.App, error) {
	file := filepath.Join(dir, "seambus.yaml")
	if err := os.WriteFile(file, []byte(settings+transport), 0o600); err != nil {
		return nil, err
	}
	app, err := seambus.Open(ctx, file, append(opts, config.WithDatabase("main", db))...)
	if err != nil {
		return nil, err
	}
	if err := register(app.Bus(), app.Outbox("shop")); err != nil {
		return nil, errors.Join(err, app.Close())
	}
	return app, nil
}
