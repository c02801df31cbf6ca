package saga_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"sync/atomic"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
)

// trips counts the statements of deliveries, and the questions to the broker.
type trips struct {
	*memory.Transport

	driver driver.Driver
	dsn    string
	n      atomic.Int64
}

func (c *trips) Lag(ctx context.Context, topic, group string) (int64, error) {
	c.count(ctx)
	return c.Transport.Lag(ctx, topic, group)
}

func (c *trips) count(ctx context.Context) {
	if consume.From(ctx) != nil {
		c.n.Add(1)
	}
}

func (c *trips) Driver() driver.Driver { return c.driver }

func (c *trips) Connect(context.Context) (driver.Conn, error) {
	conn, err := c.driver.Open(c.dsn)
	return countedConn{conn, c}, err
}

// countedConn has no Exec or Query, so each statement is prepared.
type countedConn struct {
	driver.Conn

	trips *trips
}

func (c countedConn) Prepare(query string) (driver.Stmt, error) {
	stmt, err := c.Conn.Prepare(query)
	return countedStmt{stmt, c.trips}, err
}

func (c countedConn) BeginTx(ctx context.Context, opts driver.TxOptions) (driver.Tx, error) {
	c.trips.count(ctx)
	return c.Conn.(driver.ConnBeginTx).BeginTx(ctx, opts)
}

type countedStmt struct {
	driver.Stmt

	trips *trips
}

func (s countedStmt) ExecContext(ctx context.Context, args []driver.NamedValue) (driver.Result, error) {
	s.trips.count(ctx)
	return s.Stmt.(driver.StmtExecContext).ExecContext(ctx, args)
}

func (s countedStmt) QueryContext(ctx context.Context, args []driver.NamedValue) (driver.Rows, error) {
	s.trips.count(ctx)
	return s.Stmt.(driver.StmtQueryContext).QueryContext(ctx, args)
}

func TestStepNeedsTwoStatementsMoreThanAnEmptyHandler(t *testing.T) {
	t.Parallel()
	d := dialecttest.SQLite(t)
	c := &trips{Transport: memory.New(), driver: d.Open(t).Driver(), dsn: d.DSN}
	db := sql.OpenDB(c) // its Close also closes the transport
	defer db.Close()
	box, err := outbox.New(db, c)
	must(t, err)
	in, err := inbox.New(db)
	must(t, err)
	b, err := bus.New(c, bus.WithInbox(in))
	must(t, err)
	must(t, newSaga().Register(b, box))
	noises := event.NewTopic("noises", noise{})
	bus.Handle(b, noises, "plain", func(context.Context, noise) error { return nil })
	ended := make(chan error, 1)
	go func() { ended <- b.Run(t.Context()) }()
	await.Receive(t, "the bus is ready", b.Ready())
	// The least cost counts, because a delivery sometimes also reads the pauses.
	cost := func(topic *event.Topic, e event.Event) (least int64) {
		for i := range 5 {
			before := c.n.Load()
			service{t, db, in, b}.send(topic, e)
			if n := c.n.Load() - before; i == 0 || n < least {
				least = n
			}
		}
		return least
	}
	cost(starts, do("set x 1h"))
	if plain, step := cost(noises, noise{}), cost(answers, do("answer")); step != plain+2 {
		t.Errorf("a step needs %d round trips, and an empty handler %d", step, plain)
	}
	must(t, b.Shutdown(t.Context()))
	must(t, <-ended)
}
