package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/sqllog"
)

// workerVariable turns the test program into a worker. Its lines are driver, data source, transport
// and directory.
const workerVariable = "CHECKOUT_TEST_WORKER"

var drivers = config.WithDrivers(sqllog.Driver, kafka.Driver)

func TestMain(m *testing.M) {
	if args := strings.Split(os.Getenv(workerVariable), "\n"); len(args) == 4 {
		log.Fatal(work(args[0], args[1], args[2], args[3]))
	}
	m.Run()
}

func work(driver, dsn, broker, dir string) error {
	go func() { // the worker must not outlive the test
		io.Copy(io.Discard, os.Stdin)
		os.Exit(1)
	}()
	db, err := dialecttest.Open(driver, dsn)
	if err != nil {
		return err
	}
	db.SetMaxOpenConns(18)
	db.SetMaxIdleConns(18)
	app, err := open(context.Background(), dir, db, broker, drivers,
		config.WithLogger(slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))))
	if err != nil {
		return err
	}
	return app.Run(context.Background())
}

func startWorker(t *testing.T, d dialecttest.Database, broker string) (kill func()) {
	cmd := exec.Command(os.Args[0])
	cmd.Env, cmd.Stderr = append(os.Environ(), workerVariable+"="+d.Driver+"\n"+d.DSN+"\n"+broker+"\n"+t.TempDir()), t.Output()
	_, err := cmd.StdinPipe()
	must(t, errors.Join(err, cmd.Start()))
	kill = func() {
		cmd.Process.Kill()
		if cmd.Wait(); cmd.ProcessState.Exited() {
			t.Error("a worker has ended by itself")
		}
	}
	t.Cleanup(kill)
	return kill
}

func TestKilledProcessesCompleteOrCompensateEachOrderOnce(t *testing.T) {
	testlevel.Nightly(t)
	t.Parallel()
	orders := testlevel.Size(20, 20, 2000)
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		t.Run("sql", func(t *testing.T) { killWorkers(t, d, "sql://main?lease=30s", orders) })
		t.Run("kafka", func(t *testing.T) {
			brokers := testlevel.Server(t, "SEAMBUS_TEST_KAFKA_BROKERS")
			killWorkers(t, d.Another(t), "kafka://"+brokers+"?create.partitions=3&session_timeout=6s&prefix=c"+strings.ToLower(rand.Text()[:10])+"-", orders)
		})
	})
}

func killWorkers(t *testing.T, d dialecttest.Database, broker string, orders int) {
	ctx, db := t.Context(), d.Migrated(t, dialect.SetOutbox, dialect.SetInbox, dialect.SetLog)
	_, err := db.Exec(createLedger)
	must(t, err)
	app, err := open(ctx, t.TempDir(), db, broker, drivers)
	must(t, err)
	defer app.Close()
	count := func(from string) (n int) {
		must(t, db.QueryRow(`SELECT count(*) FROM `+from).Scan(&n))
		return n
	}
	workers := []func(){startWorker(t, d, broker), startWorker(t, d, broker), startWorker(t, d, broker)}
	kills := 2 + orders/200
	for round := range kills {
		from, to := orders*round/kills, orders*(round+1)/kills
		for n := from; n < to; n++ {
			must(t, place(ctx, app.Outbox("shop"), n))
		}
		await.That(t, "a part of the new orders is finished", func() bool { return count(`seambus_sagas WHERE status = 'finished'`) > from+(to-from)/5 })
		workers[round%3]()
		// The leases are long, because a busy machine must not end them. Living workers begin theirs again.
		must(t, dialect.RetryDeadlocks(ctx, func() error {
			_, err := db.ExecContext(ctx, `DELETE FROM seambus_log_members`)
			return err
		}))
		workers[round%3] = startWorker(t, d, broker)
	}
	var r report
	await.Success(t, "all orders have ended, and no event is on its way", func() error {
		recorded := count(`seambus_outbox`)
		if handled, due := count(`seambus_inbox`), count(`seambus_outbox_scheduled WHERE seq > 0`); due > 0 || handled != recorded+2*orders { // three groups get an order
			return fmt.Errorf("%d events are recorded, %d handled, %d scheduled", recorded, handled, due)
		}
		if age, err := app.Outbox("shop").Age(ctx); err != nil || age > 0 {
			return fmt.Errorf("the outbox has events of age %v: %v", age, err)
		}
		for _, s := range app.Describe().Subscriptions { // copies count too
			if lag, err := app.Transport().(transport.Lagger).Lag(ctx, s.Topic, s.Group); err != nil || lag > 0 {
				return fmt.Errorf("%s/%s is %d behind: %v", s.Topic, s.Group, lag, err)
			}
		}
		if r, err = audit(ctx, db, orders); err != nil || r.wrong > 0 || count(`seambus_outbox`) != recorded {
			return fmt.Errorf("%v: %v", r, err)
		}
		return nil
	})
	if finished, parked := count(`seambus_sagas WHERE status = 'finished'`), count(`seambus_parked`); finished != orders || parked > 0 {
		t.Errorf("%d instances are finished, %d events are parked", finished, parked)
	}
	t.Logf("%d kills: %v", kills, r)
}
