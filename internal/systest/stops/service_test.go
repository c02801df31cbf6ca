package stops_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"os"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/seambus/seambus"
	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/config/pgxdb"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox/pgxinbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/outbox/pgxoutbox"
	"github.com/seambus/seambus/transport/sqllog"
)

// These variables turn the test program into the service. Run is the number of its start.
const (
	fileVariable = "TEST_FILE"
	urlVariable  = "TEST_URL"
	runVariable  = "TEST_RUN"
)

const file = `version: 1
transport: sql://main?migrate=true
databases: {main: {url: "${env:` + urlVariable + `}"}}
outboxes: {default: {migrate: true}}
inbox: {migrate: true}
drain_timeout: 100ms
`

// Each run records one event for each key. The handlers of the first keys end only when they are cancelled.
const keys, endlessKeys = 12, 6

// The service logs these lines.
const (
	busyLine    = "handler is busy"
	stoppedLine = "service has cancelled its handlers and stopped"
)

func TestMain(m *testing.M) {
	run, err := strconv.Atoi(os.Getenv(runVariable))
	if err != nil {
		m.Run()
		return
	}
	if err := serve(run); !errors.Is(err, bus.ErrDrain) {
		log.Fatalf("the service has returned %v, want bus.ErrDrain", err)
	}
	log.Print(stoppedLine)
}

type placed struct{ Run, Key int }

func (placed) EventType() string      { return "order.placed" }
func (e placed) PartitionKey() string { return fmt.Sprint("k", e.Key) }

var orders = event.NewTopic("orders", placed{})

func serve(run int) error {
	ctx := context.Background()
	app, err := seambus.Open(ctx, os.Getenv(fileVariable), config.WithDrivers(sqllog.Driver), pgxdb.WithPools(slowNetwork))
	if err != nil {
		return err
	}
	bus.Handle(app.Bus(), orders, "billing", func(ctx context.Context, e placed) error { return handle(ctx, run, e) })
	box := app.Outbox("default")
	err = pgxoutbox.InTx(ctx, box, pgxdb.Pool(app.DB("main")), func(tx pgx.Tx) (err error) {
		for key := 0; key < keys && err == nil; key++ {
			err = box.Record(ctx, pgxoutbox.Tx(tx), orders, placed{run, key})
		}
		return err
	})
	if err != nil {
		return errors.Join(err, app.Close())
	}
	return app.Serve(ctx, "127.0.0.1:0", nil)
}

// handle writes its effect first, so that a missing rollback shows. An endless handler succeeds in the
// next run. The others take different times, so that some commit while the service stops.
func handle(ctx context.Context, run int, e placed) error {
	tx, err := pgxinbox.Tx(ctx)
	if err != nil {
		return err
	}
	if _, err := tx.Exec(ctx, `INSERT INTO effects (run, key) VALUES ($1, $2)`, e.Run, e.Key); err != nil || e.Run != run {
		return err
	}
	endless := e.Key < endlessKeys
	if endless {
		slow.Store(run%2 == 0)
		log.Print(busyLine)
	}
	for n := 0; err == nil && (endless || n < 8*(e.Key-endlessKeys)); n++ {
		err = statements[e.Key%len(statements)](ctx, tx)
	}
	return err
}

// statements keep a connection busy in different ways.
var statements = []func(ctx context.Context, tx pgx.Tx) error{
	func(ctx context.Context, tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `SELECT pg_sleep($1)`, 0.002)
		return err
	},
	func(ctx context.Context, tx pgx.Tx) error {
		rows, _ := tx.Query(ctx, `SELECT generate_series(1, 100) FROM pg_sleep(0.002)`) // CollectRows returns the error
		_, err := pgx.CollectRows(rows, pgx.RowTo[int])
		return err
	},
	func(ctx context.Context, tx pgx.Tx) error {
		return pgx.BeginFunc(ctx, tx, func(nested pgx.Tx) error {
			var batch pgx.Batch
			batch.Queue(`SELECT pg_sleep(0.001)`)
			batch.Queue(`SELECT pg_sleep(0.001)`)
			return nested.SendBatch(ctx, &batch).Close()
		})
	},
}

// slow makes each write take a moment. A handler is then cancelled while it sends a statement, and
// otherwise while it waits for the answer.
var slow atomic.Bool

type slowConn struct{ net.Conn }

func (c slowConn) Write(data []byte) (int, error) {
	if slow.Load() {
		await.Work(5 * time.Millisecond)
	}
	return c.Conn.Write(data)
}

func slowNetwork(c *pgxpool.Config) {
	dial := c.ConnConfig.DialFunc
	c.ConnConfig.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return slowConn{conn}, nil
	}
}
