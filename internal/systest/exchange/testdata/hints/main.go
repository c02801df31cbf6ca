// Command hints is a service on PostgreSQL with an outbox, the transport sql, a handler and a watcher.
// Handler and watcher write the delay of each event into the table arrivals.
//
// `hints DRIVER DSN [FLAGS]` migrates the tables and prints "ready". It records one event for each line on
// its standard input, and stops at the end of the input.
package main

import (
	"bufio"
	"context"
	"database/sql"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/sqllog"
)

var (
	relay = flag.Bool("relay", true, "run the relay")
	poll  = flag.Duration("poll", 0, "time between polls, and between renewals of leases; 0 keeps the defaults")
	every = flag.Duration("every", 0, "also record events at this interval")
)

type placed struct {
	Key string
	At  time.Time
}

func (placed) EventType() string      { return "order.placed" }
func (e placed) PartitionKey() string { return e.Key }

var orders = event.NewTopic("orders", placed{})

const insertArrival = `INSERT INTO arrivals (receiver, name, recorded, delay) VALUES ($1, $2, $3, $4)`

func main() {
	check(flag.CommandLine.Parse(os.Args[3:]))
	ctx, stop := context.WithCancel(context.Background())
	db, err := sql.Open(os.Args[1], os.Args[2])
	check(err)
	db.SetMaxOpenConns(12)
	db.SetMaxIdleConns(12)
	logOpts, boxOpts := []sqllog.Option{sqllog.WithMigrate()}, []outbox.Option{outbox.WithMigrate()}
	if d := *poll; d > 0 {
		logOpts = append(logOpts, sqllog.WithPoll(d), sqllog.WithLease(3*d))
		boxOpts = append(boxOpts, outbox.WithPoll(d), outbox.WithLeaseTTL(3*d))
	}
	broker, err := sqllog.New(ctx, db, logOpts...)
	check(err)
	box, err := outbox.New(db, broker, boxOpts...)
	check(err)
	in, err := inbox.New(db, inbox.WithMigrate())
	check(err)
	opts := []bus.Option{bus.WithSource("shop"), bus.WithInbox(in)}
	if *relay {
		opts = append(opts, bus.WithOutbox(box))
	}
	b, err := bus.New(broker, opts...)
	check(err)
	bus.Handle(b, orders, "billing", func(ctx context.Context, e placed) error {
		_, err := inbox.Tx(ctx).ExecContext(ctx, insertArrival, "handler", e.Key, e.At, int64(time.Since(e.At)))
		return err
	})
	bus.Watch(b, orders, func(ctx context.Context, e placed) {
		_, err := db.ExecContext(context.WithoutCancel(ctx), insertArrival, "watcher", e.Key, e.At, int64(time.Since(e.At)))
		check(err)
	})
	go func() {
		defer stop()
		<-b.Ready()
		fmt.Println("ready")
		produce(ctx, box)
	}()
	check(errors.Join(b.Run(ctx), broker.Close()))
}

// produce records events until the input ends. A line is the key of its event.
func produce(ctx context.Context, box *outbox.Outbox) {
	keys, ticks := make(chan string), time.Tick(*every)
	go func() {
		defer close(keys)
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			keys <- lines.Text()
		}
	}()
	for {
		key, more := event.NewID(), true
		select {
		case key, more = <-keys:
		case <-ticks:
		}
		if !more {
			return
		}
		e := placed{key, time.Now()}
		check(box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, orders, e) }))
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
