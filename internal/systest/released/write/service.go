package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/systest/released/write/notes"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqllog"
)

// service has its outbox, its inbox and the log of the transport sql in one database. It stores
// retentions that never end, so that a sweep deletes nothing, whenever a test runs.
type service struct {
	db  *sql.DB
	log *sqllog.Transport
	box *outbox.Outbox
	in  *inbox.Inbox
}

// withService returns a function that creates a service in a database and runs the steps.
func withService(steps ...func(*service, context.Context) error) func(context.Context, *sql.DB) error {
	return func(ctx context.Context, db *sql.DB) (err error) {
		s := &service{db: db}
		if s.log, err = newLog(ctx, db); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, s.log.Close()) }()
		if s.box, err = newOutbox(db, s.log); err != nil {
			return err
		}
		if s.in, err = newInbox(db); err != nil {
			return err
		}
		for i, step := range steps {
			if err := step(s, ctx); err != nil {
				return fmt.Errorf("step %d: %w", i+1, err)
			}
		}
		return nil
	}
}

func newLog(ctx context.Context, db *sql.DB, opts ...sqllog.Option) (*sqllog.Transport, error) {
	opts = append(opts, sqllog.WithMigrate(), sqllog.WithPartitions(4), sqllog.WithRetention(notes.Forever))
	return sqllog.New(ctx, db, opts...)
}

func newOutbox(db *sql.DB, t transport.Transport, opts ...outbox.Option) (*outbox.Outbox, error) {
	return outbox.New(db, t, append(opts, outbox.WithMigrate(), outbox.WithRetention(notes.Forever))...)
}

func newInbox(db *sql.DB) (*inbox.Inbox, error) {
	return inbox.New(db, inbox.WithMigrate(), inbox.WithRetention(notes.Forever),
		inbox.WithDiscardedRetention(notes.Forever), inbox.WithStaleRetention(notes.Forever))
}

func (s *service) record(ctx context.Context, topic *event.Topic, events ...event.Event) error {
	return s.box.InTx(ctx, func(tx *sql.Tx) error { return s.box.Record(ctx, tx, topic, events...) })
}

// publish records events, and relays them.
func (s *service) publish(ctx context.Context, topic *event.Topic, events ...event.Event) error {
	if err := s.record(ctx, topic, events...); err != nil {
		return err
	}
	return s.relay(ctx)
}

// relay runs the relay until the outbox is empty.
func (s *service) relay(ctx context.Context) error {
	return during(ctx, s.box.Run, func() (bool, error) {
		depth, err := s.box.Depth(ctx)
		return depth == outbox.Depth{}, err
	})
}

// consume runs a bus until its group has read the topics of the log to their end.
func (s *service) consume(ctx context.Context, b *bus.Bus, group string, topics ...*event.Topic) error {
	return during(ctx, b.Run, func() (bool, error) {
		for _, topic := range topics {
			state, err := s.log.Inspect(ctx, topic.Name(), group)
			if err != nil || state.Members == 0 || state.Lag > 0 {
				return false, err
			}
		}
		return true, nil
	})
}

// has reports whether a table has a row. rows is the table's name and a condition.
func (s *service) has(ctx context.Context, rows string) (bool, error) {
	var n int
	err := s.db.QueryRowContext(ctx, "SELECT count(*) FROM "+rows).Scan(&n)
	return n > 0, err
}

// handleNotes subscribes a group to both event types of a topic. The handler fails for the keys
// "dead" and "waiting", and for the second event of "erased".
func handleNotes(b *bus.Bus, topic *event.Topic, group string, opts ...bus.SubscribeOption) {
	handle := func(_ context.Context, n notes.Note) error {
		switch n.EventID() {
		case "dead-1", "erased-2":
			return bus.Permanent(fmt.Errorf("cannot store %q", n.Text))
		case "waiting-1":
			return bus.RetryAfter(errors.New("the bank is closed"), time.Hour)
		}
		return nil
	}
	revise := func(ctx context.Context, r notes.Revision) error { return handle(ctx, notes.Note(r)) }
	bus.Subscribe(b, topic, group, append(opts, bus.On(handle), bus.On(revise))...)
}

func note(key string, n int) notes.Note { return notes.Note{Key: key, N: n} }

func secret(key string, n int) notes.Note { return notes.Note{Key: key, N: n, Text: notes.Secret} }
