package standby

import (
	"context"
	"database/sql"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/multitracer"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/db/pgxpipe"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/outbox/pgxoutbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

func TestPostgresWithASilentStandby(t *testing.T) {
	t.Parallel()
	p := startPostgres(t)
	t.Run("no COMMIT is cancelled", func(t *testing.T) { noCommitIsCancelled(t, p) })
	t.Run("a known event waits for the standby", func(t *testing.T) { knownEventWaits(t, p) })
	t.Run("a COMMIT waits beyond the deadline", func(t *testing.T) { commitWaitsBeyondTheDeadline(t, p) })
}

func TestMariaDBWithASilentStandby(t *testing.T) {
	t.Parallel()
	p := startMariaDB(t)
	t.Run("a known event waits for the standby", func(t *testing.T) { knownEventWaits(t, p) })
	t.Run("a COMMIT waits beyond the deadline", func(t *testing.T) { commitWaitsBeyondTheDeadline(t, p) })
}

const insertEffect = `INSERT INTO effects VALUES ('unconfirmed')`

// noCommitIsCancelled ends the context of each kind of transaction while its COMMIT waits.
func noCommitIsCancelled(t *testing.T, p *primary) {
	config, err := pgxpool.ParseConfig(p.DSN)
	check(t, err)
	var cancels atomic.Int64
	config.ConnConfig.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return countingCancels{conn, &cancels}, err
	}
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	check(t, err)
	t.Cleanup(pool.Close) // not deferred: it waits for transactions, which end with the context of t
	traced := config.Copy()
	traced.ConnConfig.Tracer = new(multitracer.Tracer)
	tracedPool, err := pgxpool.NewWithConfig(t.Context(), traced)
	check(t, err)
	t.Cleanup(tracedPool.Close)
	var transactions []func(context.Context) error
	for db, pool := range map[*sql.DB]*pgxpool.Pool{
		stdlib.OpenDB(*config.ConnConfig):                                             pool,
		stdlib.OpenDB(*config.ConnConfig, stdlib.OptionBeforeConnect(pgxpipe.Enable)): pool,
		stdlib.OpenDBFromPool(pool):                                                   pool,
		stdlib.OpenDBFromPool(tracedPool):                                             tracedPool,
	} {
		t.Cleanup(func() { _ = db.Close() })
		transactions = append(transactions, transactionsOf(t, db, pool)...)
	}
	p.cutOff(t)
	for i, transact := range transactions {
		ctx, cancel := context.WithCancel(t.Context())
		result := background(func() error { return transact(ctx) })
		await.That(t, "the COMMIT waits", func() bool { return p.count(t, p.waiting) > i || cancels.Load() > 0 })
		cancel()
		if err := await.Receive(t, "the transaction returns", result); !errors.Is(err, context.Canceled) {
			t.Fatalf("transaction %d: got %v, want the error of its context", i, err)
		}
	}
	await.That(t, "the pool has its connections back", func() bool { return pool.Stat().AcquiredConns()+tracedPool.Stat().AcquiredConns() == 0 })
	visible := p.count(t, `SELECT count(*) FROM effects WHERE id = 'unconfirmed'`)
	if visible > 0 || cancels.Load() > 0 {
		t.Errorf("%d unconfirmed commits are visible, after %d cancel requests", visible, cancels.Load())
	}
}

// transactionsOf returns one function for each way in which Seambus commits.
func transactionsOf(t *testing.T, db *sql.DB, pool *pgxpool.Pool) []func(context.Context) error {
	t.Helper()
	box, err := outbox.New(db, memory.New(), outbox.WithMigrate())
	check(t, err)
	in, err := inbox.New(db, inbox.WithMigrate())
	check(t, err)
	return []func(context.Context) error{
		func(ctx context.Context) error {
			return box.InTx(ctx, func(tx *sql.Tx) error { return write(ctx, tx) })
		},
		func(ctx context.Context) error {
			return pgxoutbox.InTx(ctx, box, pool, func(tx pgx.Tx) error {
				_, err := tx.Exec(ctx, insertEffect)
				return err
			})
		},
		func(ctx context.Context) error { return handle(ctx, in, event.NewID()) },
		func(ctx context.Context) error { return in.Put(ctx, letter(event.NewID())) },
		func(ctx context.Context) error { // of the relay and the transport sql
			return poolOf(t, db, time.Hour).Short(ctx, func(ctx context.Context, tx dialect.Querier) error { return write(ctx, tx) })
		},
	}
}

// countingCancels counts PostgreSQL's cancel requests.
type countingCancels struct {
	net.Conn

	n *atomic.Int64
}

func (c countingCancels) Write(p []byte) (int, error) {
	if len(p) >= 8 && string(p[4:8]) == "\x04\xd2\x16\x2e" {
		c.n.Add(1)
	}
	return c.Conn.Write(p)
}

// knownEventWaits delivers an event again whose first commit is visible, but not on the standby.
func knownEventWaits(t *testing.T, p *primary) {
	in, err := inbox.New(p.Open(t), inbox.WithMigrate())
	check(t, err)
	handleIt := func(id string) error { return handle(t.Context(), in, id) }
	giveUp := func(id string) error { return in.Put(t.Context(), letter(id)) }
	delay := func(id string) error {
		msg := newMessage(id)
		msg.SetContext(delivery(t.Context()))
		_, err := in.Delay(msg, time.Hour)
		return err
	}
	for name, calls := range map[string][2]func(id string) error{
		"handled, then delivered":  {handleIt, handleIt},
		"handled, then given up":   {handleIt, giveUp},
		"handled, then delayed":    {handleIt, delay},
		"given up, then delivered": {giveUp, handleIt},
		"delayed, then delivered":  {delay, handleIt},
	} {
		t.Run(name, func(t *testing.T) {
			id, restore := event.NewID(), p.cutOff(t)
			first := background(func() error { return calls[0](id) })
			p.awaitWaiting(t, 1)
			waiting := 2 // MariaDB shows the first commit while it waits
			if p.Name == dialect.Postgres {
				p.cancelWaits(t)
				p.awaitWaiting(t, 0)
				waiting = 1
			}
			second := background(func() error { return calls[1](id) })
			await.That(t, "the second call waits or returns", func() bool { return len(second) > 0 || p.count(t, p.waiting) == waiting })
			if len(second) > 0 {
				t.Fatalf("the second call has returned %v, although no standby has the first commit", <-second)
			}
			restore()
			check(t, await.Receive(t, "the first call returns", first))
			check(t, await.Receive(t, "the second call returns", second))
		})
	}
}

// commitWaitsBeyondTheDeadline lets a COMMIT wait for longer than a silent connection may.
func commitWaitsBeyondTheDeadline(t *testing.T, p *primary) {
	const patience = 6 * time.Second
	pool := poolOf(t, p.Open(t), patience)
	restore := p.cutOff(t)
	result := background(func() error {
		tx, err := pool.Begin(t.Context(), sql.LevelDefault)
		if err != nil {
			return err
		}
		defer tx.End(nil)
		if err := write(t.Context(), tx.SQL); err != nil || p.Name == dialect.Postgres {
			return errors.Join(err, tx.Commit())
		}
		return tx.CommitBy(func(ctx context.Context) error { // as the inbox does on MariaDB
			_, err := tx.SQL.ExecContext(ctx, dbpool.CommitIfOpen)
			return err
		})
	})
	p.awaitWaiting(t, 1)
	await.Work(patience + time.Second)
	restore()
	check(t, await.Receive(t, "the COMMIT returns", result))
}

func poolOf(t *testing.T, db *sql.DB, patience time.Duration) *dbpool.Pool {
	t.Helper()
	d, err := dialect.For(db)
	if err != nil {
		t.Error(err)
	}
	return dbpool.NewPool(db, d, patience)
}

func background(call func() error) chan error {
	result := make(chan error, 1)
	go func() { result <- call() }()
	return result
}

func write(ctx context.Context, tx dialect.Execer) error {
	_, err := tx.ExecContext(ctx, insertEffect)
	return err
}

func delivery(ctx context.Context) context.Context {
	return transport.WithDelivery(ctx, &transport.Delivery{Topic: "orders", Group: "billing"})
}

func newMessage(id string) *message.Message {
	msg := message.NewMessage(id, []byte(`{}`))
	msg.Metadata = message.Metadata{event.MetaID: id, header.Source: "shop", header.Type: "order.placed", event.MetaSpecVersion: "1.0"}
	return msg
}

func letter(id string) *event.DeadLetter {
	return &event.DeadLetter{Message: newMessage(id), Topic: "orders", Group: "billing", Source: "shop", ID: id}
}

func handle(ctx context.Context, in *inbox.Inbox, id string) error {
	msg := newMessage(id)
	msg.SetContext(delivery(ctx))
	return in.Batch(ctx, "billing", []*message.Message{msg}, func(ctx context.Context, _ []*message.Message) error {
		return write(ctx, inbox.Tx(ctx))
	})
}
