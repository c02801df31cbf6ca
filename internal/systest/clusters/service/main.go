// Command service is a producer or a consumer in the tests of package clusters.
//
// `service NAME FILE` runs the bus of a configuration file until its standard input ends. With an
// outbox it records events until it reads a line. With an inbox it handles them in two groups. It
// logs JSON to its standard output. variants.go has the variables that change what it does.
package main

import (
	"bufio"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/nats"
	"github.com/seambus/seambus/transport/rabbitmq"
	"github.com/seambus/seambus/transport/sqllog"
	"github.com/seambus/seambus/transport/sqs"
)

const (
	keys           = 16
	pace           = 200 * time.Millisecond // between two transactions of a producer
	slowCall       = 2 * time.Second
	requestTimeout = 5 * time.Second
	probePeriod    = 10 * time.Second // as in Kubernetes; frequent probes would clear the pool of bad connections
)

var log = slog.New(slog.NewJSONHandler(os.Stdout, nil))

func main() {
	if err := run(os.Args[1], os.Args[2]); err != nil {
		log.Error("service: failed", "error", err)
		os.Exit(1)
	}
}

func run(name, file string) error {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	cfg, err := config.Load(file, append(pools, config.WithDrivers(drivers...), config.WithLogger(log))...)
	if err != nil {
		return err
	}
	stack, err := config.Open(ctx, cfg)
	if err != nil {
		return err
	}
	load, rest := context.WithCancel(ctx)
	defer rest()
	go func() {
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			rest()
		}
		log.Info("service: stopping")
		stop()
	}()
	switch {
	case stack.Inbox() == nil:
		go produce(load, stack, name)
	case hasVersions:
		consume[counted](stack.Bus())
	default:
		consume[changed](stack.Bus())
	}
	if stack.Inbox() != nil && slices.Contains(groups, sagaGroup) {
		if err := registerSaga(stack); err != nil {
			return err
		}
	}
	watchOrders(cfg, stack.Bus())
	go probe(ctx, stack.Bus())
	return errors.Join(stack.Run(ctx), stack.Close())
}

// produce has one goroutine for each key. So the order of a key's rows is that of their commits.
func produce(load context.Context, stack *config.Stack, name string) {
	var writers sync.WaitGroup
	for k := range keys {
		writers.Go(func() {
			for ticks := time.Tick(keys * pace); load.Err() == nil; <-ticks {
				if err := write(stack, fmt.Sprint(name, "-", k), k%2 == 0 && slices.Contains(groups, writesGroup)); err != nil {
					log.Info("service: write failed", "error", err)
				}
			}
		})
		time.Sleep(pace)
	}
	writers.Wait()
	log.Info("service: load ended")
}

func write(stack *config.Stack, key string, inBatch bool) error {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	box, a, b := stack.Outbox("default"), newChanged(key), newChanged(key)
	if inBatch {
		return sendBatch(ctx, stack, a, b)
	}
	return inTx(ctx, stack, func(tx transaction) error {
		if err := insert(ctx, tx, "writes", key, a, b); err != nil {
			return err
		}
		if !hasVersions {
			return box.Record(ctx, tx.Execer, orders, a, b)
		}
		var version uint64
		if err := tx.scan(`SELECT count(*) FROM writes WHERE owner = '`+key+`'`, &version); err != nil {
			return err
		}
		return box.Record(ctx, tx.Execer, orders, counted{a, version - 1}, counted{b, version})
	})
}

// transaction is that of a producer, with either driver.
type transaction struct {
	outbox.Execer

	scan func(query string, into any) error
}

func inSQLTx(ctx context.Context, stack *config.Stack, fn func(tx transaction) error) error {
	return stack.Outbox("default").InTx(ctx, func(tx *sql.Tx) error {
		return fn(transaction{tx, func(query string, into any) error { return tx.QueryRowContext(ctx, query).Scan(into) }}) //nolint:gosec // the test writes the texts
	})
}

func consume[E order](b *bus.Bus) {
	for _, group := range singleGroups {
		bus.Handle(b, orders, group, func(ctx context.Context, e E) error {
			switch {
			case slow:
				takeTime(ctx)
			case group != "single":
			case e.PartitionKey() == rejectedKey:
				return bus.Permanent(errors.New("no such warehouse"))
			case slices.Contains(delayedKeys, e.PartitionKey()):
				return bus.RetryAfter(errors.New("out of stock"), time.Hour)
			}
			return apply(ctx, group, e)
		}, bus.WithMiddleware(cancellable(group)))
	}
	if slices.Contains(groups, "batch") {
		handleBatches[E](b)
	}
	if slices.Contains(groups, writesGroup) {
		handleWrites[E](b)
	}
}

func takeTime(ctx context.Context) {
	log.InfoContext(ctx, "service: slow handler begins")
	select {
	case <-time.After(slowCall):
	case <-ctx.Done():
		log.InfoContext(ctx, "service: slow handler cancelled")
	}
}

// insert has its values in the text, because placeholders differ between databases.
func insert[E order](ctx context.Context, tx outbox.Execer, table, owner string, events ...E) error {
	rows, now := make([]string, len(events)), time.Now().UnixMicro()
	for i, e := range events { // the times give the checker the order
		rows[i] = fmt.Sprintf(`('%s', '%s', %d)`, owner, e.name(), now+int64(i))
	}
	_, err := tx.ExecContext(ctx, `INSERT INTO `+table+` (owner, id, micros) VALUES `+strings.Join(rows, ", "))
	return err
}

var drivers = []transport.Driver{kafka.Driver, sqs.Driver, sqllog.Driver, nats.Driver, rabbitmq.Driver}

func handleBatches[E order](b *bus.Bus) {
	bus.HandleBatch(b, orders, "batch", func(ctx context.Context, events []E) error {
		return apply(ctx, "batch", events...)
	}, bus.WithMiddleware(cancellable("batch")))
}

func probe(ctx context.Context, b *bus.Bus) {
	<-b.Ready()
	log.InfoContext(ctx, "service: ready")
	for range time.Tick(probePeriod) {
		limited, cancel := context.WithTimeout(ctx, 800*time.Millisecond) // as /readyz does
		problems := b.Health(limited)
		cancel()
		if ctx.Err() != nil {
			return
		}
		for _, p := range problems {
			log.InfoContext(ctx, "service: unhealthy", "part", p.Part, "error", p.Err)
		}
	}
}
