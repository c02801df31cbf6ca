// Command rollout is a service with an outbox, an inbox and the transport sql in one database. A
// test builds it with earlier releases and with the current version, and runs them
// together.
//
// `rollout DRIVER DSN` migrates the tables and prints "ready". For each number on its standard
// input it records one event of each key, and prints "recorded". It stops at the end of the input.
package main

import (
	"bufio"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"
	_ "modernc.org/sqlite"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/sqllog"
)

type step struct {
	Key string `json:"key"`
	N   uint64 `json:"n"`
}

func (step) EventType() string          { return "order.step" }
func (s step) PartitionKey() string     { return s.Key }
func (s step) AggregateVersion() uint64 { return s.N }

var orders = event.NewTopic("orders", step{})

func main() {
	const poll = 50 * time.Millisecond
	ctx, stop := context.WithCancel(context.Background())
	db, err := sql.Open(os.Args[1], os.Args[2])
	check(err)
	broker, err := sqllog.New(ctx, db, sqllog.WithMigrate(), sqllog.WithPoll(poll))
	check(err)
	box, err := outbox.New(db, broker, outbox.WithMigrate(), outbox.WithPoll(poll))
	check(err)
	in, err := inbox.New(db, inbox.WithMigrate())
	check(err)
	b, err := bus.New(broker, bus.WithOutbox(box), bus.WithInbox(in))
	check(err)
	bus.Handle(b, orders, "billing", handle, bus.WithOnDead(bus.HoldKey), bus.WithDurableAttempts())
	go func() {
		defer stop()
		<-b.Ready()
		fmt.Println("ready")
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			n, err := strconv.ParseUint(lines.Text(), 10, 64)
			check(err)
			check(box.InTx(ctx, func(tx *sql.Tx) error {
				return errors.Join(
					box.Record(ctx, tx, orders, step{"a", n}, step{"b", n}, step{"c", n}),
					box.RecordAt(ctx, tx, orders, time.Now().Add(poll), step{"scheduled", n}))
			}))
			fmt.Println("recorded")
		}
	}()
	check(errors.Join(b.Run(ctx), broker.Close()))
}

// handle appends the event's number to the digits of its key. If the key has no row, the event
// becomes a dead letter.
func handle(ctx context.Context, e step) error {
	result, err := inbox.Tx(ctx).ExecContext(ctx, fmt.Sprintf(`UPDATE effects SET digits = 10 * digits + %d WHERE name = '%s'`, e.N, e.Key))
	if err != nil {
		return err
	}
	if n, err := result.RowsAffected(); err != nil || n == 1 {
		return err
	}
	return bus.Permanent(errors.New("the key has no row"))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
