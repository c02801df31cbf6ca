package experiments

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqllog"
)

var ordersTopic = event.NewTopic(stand.KafkaTopic, placed{})

// viaSeambus is the path through outbox, transport and inbox. Its zero value has the defaults.
type viaSeambus struct {
	each    bool // HandleBatch with Each instead of Handle
	call    bool // Call instead of Handle
	workers int  // the concurrency of a subscription; default that of the bus
	topics  int  // among which the keys are divided; default 1
	apart   bool // the producer shares only the database with the consumer
	sqlOpen bool // the pool comes from sql.Open, and not from a configuration file
}

// onSQL uses the transport sql, in the shop's database.
func (v viaSeambus) onSQL(ctx context.Context, s *shop) (path, error) {
	connect := func(db *sql.DB) (transport.Transport, error) { return sqllog.New(ctx, db, sqllog.WithMigrate()) }
	consumer, err := v.on(ctx, s, connect, true)
	if err != nil || !v.apart {
		return consumer, err
	}
	producer, err := v.on(ctx, s, connect, false)
	if err != nil {
		return path{}, errors.Join(err, consumer.stop())
	}
	return path{ordered: true, place: producer.place, stop: func() error { return errors.Join(producer.stop(), consumer.stop()) }}, nil
}

// on starts one process with its own pool.
func (v viaSeambus) on(ctx context.Context, s *shop, connect func(*sql.DB) (transport.Transport, error), consumes bool) (_ path, err error) {
	db := s.db
	if !v.sqlOpen {
		if db, err = s.d.OpenAsService(ctx, int(s.poolSize())); err != nil {
			return path{}, err
		}
	}
	broker, err := connect(db)
	if err != nil {
		return path{}, err
	}
	b, box, err := newBus(db, broker, !consumes || !v.apart, bus.WithConcurrency(cmp.Or(v.workers, transport.DefaultConcurrency)))
	if err != nil {
		return path{}, errors.Join(err, broker.Close())
	}
	topics := []*event.Topic{ordersTopic}
	for len(topics) < v.topics {
		topics = append(topics, event.NewTopic(fmt.Sprint("orders-", len(topics)), placed{}))
	}
	handle := func(ctx context.Context, e placed) error { return s.bill(e, execIn(ctx, inbox.Tx(ctx))) }
	call := func(context.Context, placed) (struct{}, error) { s.wait(); return struct{}{}, nil }
	store := func(ctx context.Context, e placed, _ struct{}) error { return s.invoice(e, execIn(ctx, inbox.Tx(ctx))) }
	for _, topic := range topics {
		switch {
		case consumes && v.each:
			bus.HandleBatch(b, topic, "billing", bus.Each(handle))
		case consumes && v.call:
			bus.Subscribe(b, topic, "billing", bus.Call(call, store))
		case consumes:
			bus.Handle(b, topic, "billing", handle)
		}
	}
	ended := make(chan error, 1)
	go func() { ended <- b.Run(ctx) }()
	select {
	case <-b.Ready():
	case err := <-ended:
		return path{}, errors.Join(errors.New("the bus has stopped"), err, broker.Close())
	}
	return path{
		ordered: true,
		place:   func(e placed) error { return s.record(ctx, box, topics[e.N%shopKeys%len(topics)], e) },
		stop:    func() error { return errors.Join(b.Shutdown(ctx), <-ended, broker.Close()) },
	}, nil
}

func newBus(db *sql.DB, broker transport.Transport, relays bool, opts ...bus.Option) (*bus.Bus, *outbox.Outbox, error) {
	box, boxErr := outbox.New(db, broker, outbox.WithMigrate())
	in, err := inbox.New(db, inbox.WithMigrate())
	if err := errors.Join(boxErr, err); err != nil {
		return nil, nil, err
	}
	opts = append(opts, bus.WithInbox(in))
	if relays {
		opts = append(opts, bus.WithOutbox(box))
	}
	b, err := bus.New(broker, opts...)
	return b, box, err
}

func (s *shop) record(ctx context.Context, box *outbox.Outbox, topic *event.Topic, e placed) error {
	return box.InTx(ctx, func(tx *sql.Tx) error {
		if err := execIn(ctx, tx)(s.insertOrder, e.N); err != nil {
			return err
		}
		return box.Record(ctx, tx, topic, e)
	})
}

// direct is the limit: the producer runs both business transactions, and there is no event.
func direct(ctx context.Context, s *shop) (path, error) {
	return path{
		ordered: true,
		place: func(e placed) error {
			if err := s.inTx(ctx, func(tx *sql.Tx) error { return execIn(ctx, tx)(s.insertOrder, e.N) }); err != nil {
				return err
			}
			return s.inTx(ctx, func(tx *sql.Tx) error { return s.bill(e, execIn(ctx, tx)) })
		},
		stop: func() error { return nil },
	}, nil
}

func (s *shop) inTx(ctx context.Context, do func(*sql.Tx) error) error {
	tx, err := s.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	if err := do(tx); err != nil {
		return errors.Join(err, tx.Rollback())
	}
	return tx.Commit()
}
