package experiments

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strconv"
	"sync"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

func inboxCost() frame.Experiment {
	return frame.Experiment{
		Name:     "inbox",
		Question: "What does the inbox add to the cost of a handler's own transaction?",
		How: "16 connections, each with its own keys, insert or update one row per event in a transaction. The sides " +
			"are: no inbox; with the inbox, which stores the id and checks whether the key is held; and with the " +
			"inbox, which also raises the version of the key. A long run has the cases \"recording\", which do the same with a handler that " +
			"also records an event, as most handlers do. The rows in the database are checked. Nearly all of the " +
			"additional cost comes from the SQL statements: it is the same if they are sent by hand. PostgreSQL needs " +
			"one statement for id and version, MariaDB two. MariaDB uses READ COMMITTED, as inbox.New advises. SQLite " +
			"has one writer at a time. Transactions with the inbox wait in a queue in the process; those without it " +
			"wait for the database's lock, and are therefore sometimes slower.",
		Metric: frame.Rate,
		Cases: func(size frame.Size) (cases []frame.Case) {
			for _, service := range []string{stand.SQLite, frame.Postgres, frame.MariaDB} {
				events := frame.Of(size, 160, 1600, 1600, 16_000)
				cases = append(cases, inboxCase(service, service, work{events, 0}, (*shelf).upsert))
				if size != frame.Full {
					cases = append(cases, inboxCase(service, "recording, "+service, work{events, events}, (*shelf).upsertAndRecord))
				}
			}
			return cases
		},
	}
}

// shelf is the handler's database, with an inbox and an outbox.
type shelf struct {
	d    *stand.Database
	db   *sql.DB
	in   *inbox.Inbox
	box  *outbox.Outbox
	next int
}

// effect is the work of a handler in its transaction.
type effect func(s *shelf, ctx context.Context, tx *sql.Tx, n int) error

// work counts the events that a side handles and records.
type work struct{ handled, recorded int }

func inboxCase(service, name string, events work, do effect) frame.Case {
	s := new(shelf)
	side := func(name string, do func(ctx context.Context, n int) error) frame.Side {
		return frame.Side{Name: name, Run: func(ctx context.Context) (frame.Sample, error) { return s.sixteen(ctx, events, do) }}
	}
	return frame.Case{
		Needs:   needs(service),
		Name:    name,
		Prepare: func(ctx context.Context) (func(), error) { return s.open(ctx, service) },
		Sides: []frame.Side{
			side("inbox, id and version", func(ctx context.Context, n int) error { return s.through(ctx, n, true, do) }),
			side("inbox, id", func(ctx context.Context, n int) error { return s.through(ctx, n, false, do) }),
			side("no inbox", func(ctx context.Context, n int) error { return s.bare(ctx, n, do) }),
		},
	}
}

func (s *shelf) open(ctx context.Context, service string) (undo func(), err error) {
	if s.d, err = stand.NewDatabase(ctx, service); err != nil {
		return nil, err
	}
	if service == frame.MariaDB {
		s.d.DSN += "&tx_isolation=%27READ-COMMITTED%27"
	}
	if s.db, err = s.d.Open(); err != nil {
		return s.d.Close, err
	}
	s.db.SetMaxOpenConns(16)
	s.db.SetMaxIdleConns(16)
	s.in, err = stand.Inbox(s.db)
	if err == nil {
		s.box, err = outbox.New(s.db, new(stand.Broker), outbox.WithMigrate())
	}
	if err == nil {
		_, err = s.db.ExecContext(ctx, "CREATE TABLE shelf (id BIGINT PRIMARY KEY, n BIGINT NOT NULL)")
	}
	return s.d.Close, err
}

// upsert is the smallest effect of a handler: it inserts or updates one row.
func (s *shelf) upsert(ctx context.Context, tx *sql.Tx, n int) error {
	conflict := "ON CONFLICT (id) DO UPDATE SET n = shelf.n + 1"
	if s.d.Service == frame.MariaDB {
		conflict = "ON DUPLICATE KEY UPDATE n = n + 1"
	}
	_, err := tx.ExecContext(ctx, fmt.Sprintf("INSERT INTO shelf VALUES (%d, 1) %s", n%1024, conflict))
	return err
}

func (s *shelf) upsertAndRecord(ctx context.Context, tx *sql.Tx, n int) error {
	if err := s.upsert(ctx, tx, n); err != nil {
		return err
	}
	return s.box.Record(ctx, tx, notes, stand.NewNote(n, stand.Keys))
}

func (s *shelf) bare(ctx context.Context, n int, do effect) error {
	tx, err := s.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }()
	if err := do(s, ctx, tx, n); err != nil {
		return err
	}
	return tx.Commit()
}

func (s *shelf) through(ctx context.Context, n int, versioned bool, do effect) error {
	env := &event.Envelope{ID: event.NewID(), Source: "shop", Type: "t", PartitionKey: strconv.Itoa(n % 1024), Data: []byte("{}")}
	if versioned {
		env.Version, env.HasVersion = uint64(n)+1, true
	}
	msg := env.Message()
	d := &transport.Delivery{Topic: "orders", Group: "shelf", Key: env.PartitionKey, Partition: -1, Deliveries: 1}
	msg.SetContext(transport.WithDelivery(ctx, d))
	_, err := s.in.Middleware("shelf")(func(m *message.Message) ([]*message.Message, error) {
		return nil, do(s, m.Context(), inbox.Tx(m.Context()), n)
	})(msg)
	return err
}

// sixteen does the work in 16 goroutines and checks that each event had its effect once.
func (s *shelf) sixteen(ctx context.Context, want work, do func(context.Context, int) error) (frame.Sample, error) {
	events := want.handled
	before, err := s.sum(ctx)
	if err != nil {
		return nil, err
	}
	from := s.next
	s.next += events
	errs := make([]error, 16)
	var wg sync.WaitGroup
	meter := frame.Start()
	for g := range 16 {
		wg.Go(func() {
			for i := g; i < events && errs[g] == nil; i += 16 {
				errs[g] = do(ctx, from+i)
			}
		})
	}
	wg.Wait()
	sample := meter.Stop(events)
	after, err := s.sum(ctx)
	if got := (work{after.handled - before.handled, after.recorded - before.recorded}); err == nil && got != want {
		err = fmt.Errorf("%d effects and %d events recorded, want %d and %d", got.handled, got.recorded, want.handled, want.recorded)
	}
	return sample, errors.Join(err, errors.Join(errs...))
}

// sum returns the work that was done so far.
func (s *shelf) sum(ctx context.Context) (done work, err error) {
	err = s.db.QueryRowContext(ctx, "SELECT (SELECT coalesce(sum(n), 0) FROM shelf), (SELECT count(*) FROM seambus_outbox)").Scan(&done.handled, &done.recorded)
	return done, err
}
