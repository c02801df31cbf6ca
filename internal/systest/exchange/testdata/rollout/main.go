// Command rollout is a service with an outbox, an inbox and the transport sql in one database. A
// test builds it with the last release and with this version, and runs them together.
//
// `rollout DRIVER DSN` migrates the tables and prints "ready". For each number on its standard
// input it records one event of each key, and prints "recorded". It stops at the end of the input.
// With a third argument it also records signals all the time, and has a schedule.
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

// signal is a part of the steady traffic. Kind is "request", "run" or "follow-up".
type signal struct {
	Kind, Name string
	At         time.Time
}

func (signal) EventType() string      { return "signal" }
func (s signal) PartitionKey() string { return s.Kind }

var (
	orders  = event.NewTopic("orders", step{})
	signals = event.NewTopic("signals", signal{})
)

func open(driver, dsn string) (*sql.DB, error) {
	if driver == "mysql" {
		return outbox.OpenMySQL(dsn)
	}
	return sql.Open(driver, dsn)
}

func main() {
	const poll = 50 * time.Millisecond
	ctx, stop := context.WithCancel(context.Background())
	db, err := open(os.Args[1], os.Args[2])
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
	bus.Handle(b, signals, "reports", func(ctx context.Context, s signal) error {
		_, err := inbox.Tx(ctx).ExecContext(ctx, fmt.Sprintf(`INSERT INTO receipts VALUES ('%s', '%s')`, s.Kind, s.Name))
		if err != nil || s.Kind == "follow-up" {
			return err
		}
		return box.Record(ctx, inbox.Tx(ctx), signals, signal{"follow-up", s.Name, time.Now()})
	})
	busy := len(os.Args) > 3
	if busy {
		box.Every("report", "* * * * * *", time.UTC, signals, func(due time.Time) event.Event {
			return signal{"run", due.Format(time.RFC3339), time.Now()}
		})
	}
	go func() {
		<-b.Ready()
		for ; busy; time.Sleep(2 * poll) {
			err := box.InTx(ctx, func(tx *sql.Tx) error {
				return box.Record(ctx, tx, signals, signal{"request", event.NewID(), time.Now()})
			})
			if ctx.Err() != nil {
				return
			}
			check(err)
		}
	}()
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
