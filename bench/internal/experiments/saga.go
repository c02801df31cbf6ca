package experiments

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/saga"
	"github.com/seambus/seambus/transport/memory"
)

func sagaStep() frame.Experiment {
	return frame.Experiment{
		Name:     "saga",
		Question: "What does a step of a saga cost, compared with a handler that locks its row by hand?",
		How: "A bus with an inbox and 16 workers handles events from memory. Each event changes one open order; the orders are spread over the " +
			"whole table. The handler runs SELECT FOR UPDATE and UPDATE on a table with plain columns. The saga has the same fields as its state, " +
			"and a deadline that stays as it is. Neither side records an event. Both tables have 10,000 orders in the cases \"few\", and a million in " +
			"the cases \"many\" (50,000 in a quick run). The changes in the database are checked.",
		Metric: frame.Rate,
		Cases: func(size frame.Size) (cases []frame.Case) {
			events := frame.Of(size, 50, 500, 2000)
			for _, service := range bothServers {
				cases = append(cases, sagaCase("few, ", service, frame.Of(size, 100, 10_000, 10_000), events),
					sagaCase("many, ", service, frame.Of(size, 1000, 50_000, 1_000_000), events))
			}
			return cases
		},
	}
}

type openOrder struct {
	Customer       string
	Cents, Answers int
}

// openOrders has the same orders in a table of its own and in that of sagas.
type openOrders struct {
	d   *stand.Database
	db  *sql.DB
	in  *inbox.Inbox
	box *outbox.Outbox

	orders, events int
	next           int // the number of the last event
}

func sagaCase(name, service string, orders, events int) frame.Case {
	o := &openOrders{orders: orders, events: events}
	answers := `JSON_VALUE(state, '$.Answers')`
	if service == frame.Postgres {
		answers = `CAST(CAST(state AS json) ->> 'Answers' AS integer)`
	}
	return frame.Case{
		Name: name + service, Needs: needs(service),
		Prepare: func(ctx context.Context) (func(), error) {
			undo, err := o.open(ctx, service)
			if err == nil {
				err = o.fill(ctx)
			}
			return undo, err
		},
		Sides: []frame.Side{
			{Name: "saga", Run: o.side(o.withSaga, `SELECT sum(`+answers+`) FROM seambus_sagas`)},
			{Name: "by hand", Run: o.side(o.byHand, `SELECT sum(answers) FROM orders`)},
		},
	}
}

func (o *openOrders) open(ctx context.Context, service string) (undo func(), err error) {
	if o.d, err = stand.NewDatabase(ctx, service); err != nil {
		return nil, err
	}
	if service == frame.MariaDB {
		o.d.DSN += "&tx_isolation=%27READ-COMMITTED%27"
	}
	if o.db, err = o.d.OpenSized(16); err != nil {
		return o.d.Close, err
	}
	if o.in, err = stand.Inbox(o.db); err != nil {
		return o.d.Close, err
	}
	o.box, err = outbox.New(o.db, memory.New(), outbox.WithMigrate())
	return o.d.Close, err
}

// firstOrder gives all ids the same length.
const firstOrder = 10_000_000

func (o *openOrders) fill(ctx context.Context) error {
	numbers := ` FROM seq_%d_to_%d`
	if o.d.Service == frame.Postgres {
		numbers = ` FROM generate_series(%d, %d) AS seq`
	}
	numbers = fmt.Sprintf(numbers, firstOrder, firstOrder+o.orders-1)
	for _, text := range []string{
		`CREATE TABLE orders (id varchar(64) PRIMARY KEY, customer text, cents bigint, answers integer)`,
		`INSERT INTO orders SELECT seq, 'customer', 1999, 0` + numbers,
		`INSERT INTO seambus_sagas SELECT seq, 'checkout', 'open', '{"Customer":"customer","Cents":1999,"Answers":0}',
'{"deadlines":{"answers":{"at":"2100-01-01T00:00:00Z","token":"` + event.NewID() + `"}}}', now(), CURRENT_TIMESTAMP, now()` + numbers,
	} {
		if _, err := o.db.ExecContext(ctx, text); err != nil {
			return err
		}
	}
	return errors.Join(o.d.Analyze(ctx, o.db, "orders"), o.d.Analyze(ctx, o.db, "seambus_sagas"))
}

func (o *openOrders) withSaga(b *bus.Bus) error {
	step := func(_ context.Context, in *saga.Instance[openOrder], _ stand.Note) error {
		in.State.Answers++
		return nil
	}
	return saga.Saga[openOrder]{Name: "checkout", Steps: []saga.Step[openOrder]{
		saga.Start(stand.Topic("starts"), stand.Note.PartitionKey, step), saga.On(notes, stand.Note.PartitionKey, step),
	}}.Register(b, o.box)
}

func (o *openOrders) byHand(b *bus.Bus) error {
	lock, update := o.d.Bind(`SELECT customer, cents, answers FROM orders WHERE id = ? FOR UPDATE`), o.d.Bind(`UPDATE orders SET answers = ? WHERE id = ?`)
	bus.Handle(b, notes, "checkout", func(ctx context.Context, e stand.Note) error {
		var order openOrder
		if err := inbox.Tx(ctx).QueryRowContext(ctx, lock, e.Key).Scan(&order.Customer, &order.Cents, &order.Answers); err != nil {
			return err
		}
		_, err := inbox.Tx(ctx).ExecContext(ctx, update, order.Answers+1, e.Key)
		return err
	})
	return nil
}

// side checks only the orders of its events, because reading the whole table would change the caches.
func (o *openOrders) side(register func(*bus.Bus) error, sum string) run {
	changes := map[string]int{}
	return func(ctx context.Context) (frame.Sample, error) {
		events, ids, want := make([]event.Event, o.events), []byte("''"), 0
		for i := range events {
			o.next++
			note := stand.NewNote(o.next, stand.Keys)
			note.Key = strconv.Itoa(firstOrder + o.next*7919%o.orders) // a prime, so no order comes twice in a run
			changes[note.Key]++
			events[i], ids, want = note, fmt.Appendf(ids, ",'%s'", note.Key), want+changes[note.Key]
		}
		sample, err := o.handle(ctx, register, events)
		if err != nil {
			return nil, err
		}
		var got int
		if err = o.db.QueryRowContext(ctx, sum+` WHERE id IN (`+string(ids)+`)`).Scan(&got); err == nil && got != want {
			err = fmt.Errorf("the orders have %d answers, want %d", got, want)
		}
		return sample, err
	}
}

func (o *openOrders) handle(ctx context.Context, register func(*bus.Bus) error, events []event.Event) (frame.Sample, error) {
	broker := memory.New()
	defer func() { _ = broker.Close() }()
	b, err := bus.New(broker, bus.WithInbox(o.in), bus.WithConcurrency(16))
	if err == nil {
		err = register(b)
	}
	if err != nil {
		return nil, err
	}
	ended := make(chan error, 1)
	go func() { ended <- b.Run(ctx) }()
	select {
	case <-b.Ready():
	case err := <-ended:
		return nil, errors.Join(err, ctx.Err())
	}
	want, meter := o.in.Stats().Handled+int64(len(events)), frame.Start()
	for err = b.Publish(ctx, notes, events...); err == nil && o.in.Stats().Handled < want; err = ctx.Err() {
		time.Sleep(time.Millisecond)
	}
	return meter.Stop(len(events)), errors.Join(err, b.Shutdown(ctx))
}
