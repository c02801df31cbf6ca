package experiments

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/pgxbus"
	"github.com/seambus/seambus/config/pgxdb"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/outbox/pgxoutbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqllog"
)

var ordersTopic = event.NewTopic(stand.KafkaTopic, placed{})

// viaSeambus is the path through outbox, transport and inbox. Its zero value has the defaults.
type viaSeambus struct {
	readme  bool          // without pgxdb.WithPools; its round trips cannot be counted
	each    bool          // HandleBatch with Each instead of Handle
	writes  bool          // Send and Writes instead of InTx and Handle
	send    bool          // Send instead of InTx
	shared  bool          // WithSharedTransactions
	call    bool          // Call instead of Handle
	workers int           // the concurrency of a subscription; default that of the bus
	late    bool          // the process subscribes only when it resumes after a pause
	drain   time.Duration // limits a shutdown; default no limit
}

// shortDrain is for SQS, where an idle subscription would wait 20 seconds for its long poll.
const shortDrain = 100 * time.Millisecond

// onSQL uses the transport sql, in the shop's database.
func (v viaSeambus) onSQL(ctx context.Context, s *shop) (path, error) {
	connect := func(db *sql.DB) (transport.Transport, error) { return sqllog.New(ctx, db, sqllog.WithMigrate()) }
	return v.on(ctx, s, connect, true)
}

// on starts one process with its own pool.
func (v viaSeambus) on(ctx context.Context, s *shop, connect func(*sql.DB) (transport.Transport, error), consumes bool) (path, error) {
	open := s.d.OpenAsService
	if v.readme {
		open = s.d.OpenAsReadme
	}
	db, err := open(ctx, int(s.poolSize()))
	if err != nil {
		return path{}, err
	}
	broker, err := connect(db)
	if err != nil {
		return path{}, err
	}
	p := &process{viaSeambus: v, shop: s, db: db, broker: broker, consumes: consumes}
	var opts []outbox.Option
	if v.shared {
		opts = append(opts, outbox.WithSharedTransactions())
	}
	if p.box, p.in, err = newBoxes(db, broker, opts...); err == nil {
		err = p.resume(ctx)
	}
	if err != nil {
		return path{}, errors.Join(err, broker.Close())
	}
	p.consumes = consumes || v.late
	record := s.record
	if v.writes || v.send {
		record = s.sender(pgxdb.Pool(db))
	}
	return path{
		ordered: true,
		halves:  p,
		place:   func(e placed) error { return record(ctx, p.box, ordersTopic, e) },
		stop:    func() error { return errors.Join(p.pause(), broker.Close()) },
	}, nil
}

// process is a service with Seambus.
type process struct {
	viaSeambus

	shop     *shop
	db       *sql.DB
	broker   transport.Transport
	consumes bool

	box      *outbox.Outbox
	in       *inbox.Inbox
	shutdown func() error // of the latest bus
}

func (p *process) resume(ctx context.Context) error {
	opts := []bus.Option{bus.WithInbox(p.in), bus.WithOutbox(p.box)}
	if p.workers > 0 {
		opts = append(opts, bus.WithConcurrency(p.workers))
	}
	b, err := bus.New(p.broker, opts...)
	if err != nil {
		return err
	}
	for group := 0; p.consumes && group < p.shop.groupCount(); group++ {
		p.subscribe(b, p.shop, ordersTopic, group)
	}
	shutdown, err := runBus(ctx, b, p.drain)
	if err == nil {
		p.shutdown = shutdown
	}
	return err
}

// runBus returns when b is ready. Unless drain is zero, shutdown abandons what is unfinished after that time.
func runBus(ctx context.Context, b *bus.Bus, drain time.Duration) (shutdown func() error, err error) {
	ended := make(chan error, 1)
	go func() { ended <- b.Run(ctx) }()
	select {
	case <-b.Ready():
	case err := <-ended:
		return nil, errors.Join(errors.New("the bus has stopped"), err)
	}
	return sync.OnceValue(func() error {
		if drain == 0 {
			return errors.Join(b.Shutdown(ctx), <-ended)
		}
		ctx, cancel := context.WithTimeout(ctx, drain)
		defer cancel()
		if err := b.Shutdown(ctx); ctx.Err() == nil {
			return err
		}
		return nil
	}), nil
}

func (v viaSeambus) subscribe(b *bus.Bus, s *shop, topic *event.Topic, group int) {
	name := fmt.Sprint("billing", group)
	handle := func(ctx context.Context, e placed) error { return s.bill(e.of(group), execIn(ctx, inbox.Tx(ctx))) }
	switch {
	case v.each:
		bus.HandleBatch(b, topic, name, bus.Each(handle))
	case v.writes:
		bus.Subscribe(b, topic, name, pgxbus.Writes(func(_ context.Context, e placed, q *pgx.Batch) error {
			s.billInto(q, e.of(group))
			return nil
		}))
	case v.call:
		call := func(context.Context, placed) (struct{}, error) { s.wait(); return struct{}{}, nil }
		bus.Subscribe(b, topic, name, bus.Call(call, func(ctx context.Context, e placed, _ struct{}) error {
			return s.invoice(e.of(group), execIn(ctx, inbox.Tx(ctx)))
		}))
	default:
		bus.Handle(b, topic, name, handle)
	}
}

func (p *process) pause() error { return p.shutdown() }

func (p *process) table() string { return "seambus_outbox" }

func (p *process) fill(ctx context.Context, events []placed) error {
	for some := range slices.Chunk(events, 500) {
		all := make([]event.Event, len(some))
		for i, e := range some {
			all[i] = e
		}
		if err := p.box.InTx(ctx, func(tx *sql.Tx) error { return p.box.Record(ctx, tx, ordersTopic, all...) }); err != nil {
			return err
		}
	}
	relay := stand.Start(ctx, p.box.Run)
	for pending := true; pending; time.Sleep(20 * time.Millisecond) {
		if err := p.shop.db.QueryRowContext(ctx, `SELECT EXISTS (SELECT FROM seambus_outbox WHERE state = 0)`).Scan(&pending); err != nil {
			return errors.Join(err, relay.Stop())
		}
	}
	return relay.Stop()
}

func newBoxes(db *sql.DB, broker transport.Transport, opts ...outbox.Option) (*outbox.Outbox, *inbox.Inbox, error) {
	box, boxErr := outbox.New(db, broker, append(opts, outbox.WithMigrate())...)
	in, err := inbox.New(db, inbox.WithMigrate())
	return box, in, errors.Join(boxErr, err)
}

// newBus returns a bus with an inbox, and an outbox whose relay does not run.
func newBus(db *sql.DB, broker transport.Transport, opts ...bus.Option) (*bus.Bus, *outbox.Outbox, error) {
	box, in, err := newBoxes(db, broker)
	if err != nil {
		return nil, nil, err
	}
	b, err := bus.New(broker, append(opts, bus.WithInbox(in))...)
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

// sender returns the producer that queues its statements.
func (s *shop) sender(pool *pgxpool.Pool) func(context.Context, *outbox.Outbox, *event.Topic, placed) error {
	return func(ctx context.Context, box *outbox.Outbox, topic *event.Topic, e placed) error {
		var q pgx.Batch
		q.Queue(s.insertOrder, e.N)
		if err := box.Record(ctx, pgxoutbox.Batch(&q), topic, e); err != nil {
			return err
		}
		return pgxoutbox.Send(ctx, box, pool, &q)
	}
}
