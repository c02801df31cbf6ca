package experiments

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
)

// The workload of the whole path. shopKeys is a multiple of producers, so all orders of a key have
// the same producer.
const (
	producers   = 16
	connections = 30
	shopKeys    = 1024
)

// walBytes is the metric for PostgreSQL's write-ahead log.
const walBytes = "WAL B/event"

// placed is the event of the whole path. Its JSON has 500 bytes, and it gets a generated id.
type placed struct {
	N    int
	Note string
}

var padding = strings.Repeat("x", 480)

// EventType is the wire name.
func (placed) EventType() string { return "order.placed" }

// Kind is the name of the job in River.
func (placed) Kind() string { return "order_placed" }

// PartitionKey returns the key.
func (e placed) PartitionKey() string { return strconv.Itoa(e.N % shopKeys) }

// shop is the business work of the whole path, which is the same for all sides: a producer inserts
// an order, and a handler inserts its invoice.
type shop struct {
	d    *stand.Database
	db   *sql.DB
	work time.Duration // the handler sleeps for this time
	pool int32         // the connections of a side; 0 means the constant connections
	// billed is called after the handler has inserted an invoice. It may be nil.
	billed func(n int)

	insertOrder, insertInvoice string

	path      path
	placed    atomic.Int64
	calls     atomic.Int64
	overtaken atomic.Int64
	next      [shopKeys]atomic.Int64 // the number of invoices of each key
	failure   atomic.Pointer[error]
}

// path carries events from the producer's transaction to the handler.
type path struct {
	place   func(e placed) error // commits an order with its event
	stop    func() error
	ordered bool // whether it promises the order of each key
}

// startPath starts the relay and the consumer of one side.
type startPath func(ctx context.Context, s *shop) (path, error)

// txExec runs a statement with one argument in a transaction.
type txExec func(statement string, n int) error

func execIn(ctx context.Context, tx *sql.Tx) txExec {
	return func(statement string, n int) error {
		_, err := tx.ExecContext(ctx, statement, n)
		return err
	}
}

// open creates the tables and starts the path. It then sends the first orders through it, so that
// connections are open and leases are taken before the clock starts.
func (s *shop) open(ctx context.Context, start startPath, first int) (err error) {
	if err := s.createTables(ctx); err != nil {
		return err
	}
	if s.path, err = start(ctx, s); err != nil {
		return err
	}
	if err := s.sell(ctx, func(i int) bool { return i < first }); err != nil {
		return errors.Join(err, s.path.stop())
	}
	return nil
}

func (s *shop) poolSize() int32 { return cmp.Or(s.pool, connections) }

func (s *shop) createTables(ctx context.Context) (err error) {
	if s.db, err = s.d.OpenSized(int(s.poolSize())); err != nil {
		return err
	}
	s.insertOrder, s.insertInvoice = s.d.Bind(`INSERT INTO orders VALUES (?)`), s.d.Bind(`INSERT INTO invoices VALUES (?)`)
	for _, table := range []string{"orders", "invoices"} {
		if _, err := s.db.ExecContext(ctx, `CREATE TABLE `+table+` (n int PRIMARY KEY)`); err != nil {
			return err
		}
	}
	return nil
}

// sell places orders and waits until all invoices are committed. A producer calls more before each
// order, with the order's number in this call, and ends if more returns false. Another call may
// follow if the number of orders was a multiple of producers.
func (s *shop) sell(ctx context.Context, more func(i int) bool) error {
	from := int(s.placed.Load())
	errs := make([]error, producers)
	var group sync.WaitGroup
	for p := range producers {
		group.Go(func() {
			for i := p; errs[p] == nil && more(i); i += producers {
				errs[p] = s.path.place(placed{from + i, padding})
				s.placed.Add(1)
			}
		})
	}
	group.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}
	return s.await(ctx)
}

// bill is the handler, with both of its steps in one transaction.
func (s *shop) bill(e placed, in txExec) error {
	s.wait()
	return s.invoice(e, in)
}

// wait stands for a call to another system.
func (s *shop) wait() { time.Sleep(s.work) }

// invoice inserts an order's invoice. A second one violates the primary key, and so fails the run.
func (s *shop) invoice(e placed, in txExec) error {
	if err := in(s.insertInvoice, e.N); err != nil {
		s.failure.CompareAndSwap(nil, new(fmt.Errorf("invoice %d: %w", e.N, err)))
		return err
	}
	// An earlier event of the key may come again, after its transaction was rolled back.
	if next, nth := &s.next[e.N%shopKeys], int64(e.N/shopKeys); !next.CompareAndSwap(nth, nth+1) && next.Load() < nth {
		s.overtaken.Add(1)
	}
	if s.billed != nil {
		s.billed(e.N)
	}
	s.calls.Add(1)
	return nil
}

// await waits until the number of committed invoices is that of the orders. It asks the database
// only after the last call of the handler.
func (s *shop) await(ctx context.Context) error {
	want := s.placed.Load()
	for calls, since := s.calls.Load(), time.Now(); ; time.Sleep(5 * time.Millisecond) {
		if err := errors.Join(s.failed(), ctx.Err()); err != nil {
			return err
		}
		if now := s.calls.Load(); now != calls {
			calls, since = now, time.Now()
		} else if time.Since(since) > time.Minute {
			return fmt.Errorf("%d of %d events handled, and none in the last minute", calls, want)
		}
		if calls < want {
			continue
		}
		var invoices int64
		if err := s.db.QueryRowContext(ctx, `SELECT count(*) FROM invoices`).Scan(&invoices); err != nil || invoices >= want {
			return err
		}
	}
}

func (s *shop) failed() error {
	if err := s.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// close stops the path. It returns an error unless each order has exactly one invoice.
func (s *shop) close(ctx context.Context) error {
	if err := errors.Join(s.path.stop(), s.failed()); err != nil {
		return err
	}
	var invoices, pairs int64
	err := s.db.QueryRowContext(ctx, `SELECT count(*), count(orders.n) FROM invoices LEFT JOIN orders ON orders.n = invoices.n`).Scan(&invoices, &pairs)
	switch want := s.placed.Load(); {
	case err != nil:
		return err
	case invoices != want || pairs != want:
		return fmt.Errorf("%d orders have %d invoices, %d of them with the number of an order", want, invoices, pairs)
	case s.path.ordered && s.overtaken.Load() != 0:
		return fmt.Errorf("%d events out of their key's order", s.overtaken.Load())
	}
	return nil
}

// load describes one run of the whole path.
type load struct {
	service string
	events  int
	delay   time.Duration // of each round trip to PostgreSQL
	work    time.Duration // of the handler
	pool    int32         // as in shop
}

// first returns the number of orders that are placed before the clock starts.
func (l load) first() int { return producers * min(l.events/100+1, 16) }

// side measures the highest rate: producers never wait for the handler.
func (l load) side(name string, start startPath) frame.Side {
	return frame.Side{Name: name, Run: onDatabase(l.service, func(ctx context.Context, d *stand.Database) (frame.Sample, error) {
		if l.delay > 0 {
			d.Link = &stand.Link{Delay: l.delay}
		}
		s := &shop{d: d, work: l.work, pool: l.pool}
		if err := s.open(ctx, start, l.first()); err != nil {
			return nil, err
		}
		before, walErr := s.walPosition(ctx)
		meter := frame.Start()
		err := s.sell(ctx, func(i int) bool { return i < l.events })
		sample := meter.StopWithServers(l.events).Only(frame.Rate, frame.MachineCPU, frame.CPU, frame.Allocs, frame.RSS)
		if err := errors.Join(err, walErr, s.close(ctx)); err != nil {
			return nil, err
		}
		after, err := s.walPosition(ctx) // after the stop, so that the last marks and positions count
		if l.service == frame.Postgres {
			sample[walBytes] = (after - before) / float64(l.events)
		}
		return sample, err
	})}
}

// walPosition returns how many bytes the server has written to its write-ahead log, or 0 on MariaDB.
func (s *shop) walPosition(ctx context.Context) (position float64, err error) {
	if s.d.Service == frame.Postgres {
		err = s.db.QueryRowContext(ctx, `SELECT CAST(pg_current_wal_lsn() - '0/0' AS float8)`).Scan(&position)
	}
	return position, err
}
