package experiments

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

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

// placed is the event of the whole path. Its JSON has 500 bytes, and it gets a generated id.
type placed struct {
	N     int
	Group int `json:"G,omitempty"` // whose invoice is inserted; only River's jobs carry it
	Keys  int `json:"K,omitempty"` // among which the orders are divided; default shopKeys
	Note  string
}

// letters is random, so that compression gains no more than usual.
var letters = sync.OnceValue(func() string {
	text := make([]byte, 1<<20)
	for i := range text {
		text[i] = 'a' + rand.N[byte](26)
	}
	return string(text)
})

// prose compresses to about a third, as typical JSON does.
var prose = sync.OnceValue(func() string {
	words := strings.Fields("sku quantity price currency EUR warehouse status reserved shipped customer address street city discount tax total")
	var text []byte
	for len(text) < 1<<20 {
		text = fmt.Appendf(text, "%s_%s: %d, ", words[rand.N(len(words))], words[rand.N(len(words))], rand.N(100_000))
	}
	return string(text)
})

func order(n int) placed { return load{}.order(n) }

// order returns an order whose JSON has about the size l.bytes.
func (l load) order(n int) placed {
	text := letters
	if l.compressible {
		text = prose
	}
	length := cmp.Or(l.bytes, 500) - len(`{"N":1000,"Note":""}`)
	at := n * length % (len(text()) - length)
	return placed{N: n, Note: text()[at : at+length]}
}

// of returns the event as this group sees it.
func (e placed) of(group int) placed {
	e.Group = group
	return e
}

// among returns the event of a workload with this number of keys.
func (e placed) among(keys int) placed {
	e.Keys = keys
	return e
}

func (e placed) keys() int { return cmp.Or(e.Keys, shopKeys) }

// EventType is the wire name.
func (placed) EventType() string { return "order.placed" }

// Kind is the name of the job in River.
func (placed) Kind() string { return "order_placed" }

// PartitionKey returns the key.
func (e placed) PartitionKey() string { return strconv.Itoa(e.N % e.keys()) }

// shop is the business work of the whole path, which is the same for all sides: a producer inserts
// an order, and a handler inserts its invoice.
type shop struct {
	load

	d  *stand.Database
	db *sql.DB // for the tables and the checks; its round trips are not counted
	// called is called when bill begins, and billed when an invoice is inserted. Both may be nil.
	called, billed func(n int)

	insertOrder   string
	insertInvoice []string // of each group

	path      path
	placed    atomic.Int64
	calls     atomic.Int64
	overtaken atomic.Int64
	next      [][shopKeys]atomic.Int64 // the number of invoices of each group and key
	failure   atomic.Pointer[error]
}

// path carries events from the producer's transaction to the handler.
type path struct {
	place    func(e placed) error // commits an order with its event
	stop     func() error
	ordered  bool // whether it promises the order of each key
	halves   halves
	requests func() int // counts those that SQS has got; nil for other brokers
}

// halves lets an experiment run only the producer or only the consumer of a path on PostgreSQL.
type halves interface {
	// pause stops relay and consumer, and resume starts them again.
	pause() error
	resume(ctx context.Context) error
	// fill commits events without their orders, and returns when they wait for the paused consumer.
	fill(ctx context.Context, events []placed) error
	// table names the table into which the producer inserts a row for each event.
	table() string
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
	if s.d.Service == frame.Postgres {
		s.d.Link = &stand.Link{Delay: s.delay}
	}
	if s.path, err = start(ctx, s); err != nil {
		return err
	}
	if err := s.sell(ctx, func(i int) bool { return i < first }); err != nil {
		return errors.Join(err, s.path.stop())
	}
	return nil
}

func (s *shop) createTables(ctx context.Context) (err error) {
	if s.db, err = s.d.OpenSized(int(s.poolSize())); err != nil {
		return err
	}
	for _, table := range s.nameTables() {
		if _, err := s.db.ExecContext(ctx, `CREATE TABLE `+table+` (n int PRIMARY KEY)`); err != nil {
			return err
		}
	}
	return nil
}

// nameTables prepares the statements of producer and handlers, and returns the tables that they need.
func (s *shop) nameTables() []string {
	s.insertOrder, s.next = s.d.Bind(`INSERT INTO orders VALUES (?)`), make([][shopKeys]atomic.Int64, s.groupCount())
	tables := []string{"orders"}
	for g := range s.groupCount() {
		table := fmt.Sprint("invoices", g)
		tables, s.insertInvoice = append(tables, table), append(s.insertInvoice, s.d.Bind(`INSERT INTO `+table+` VALUES (?)`))
	}
	return tables
}

// invoices returns a subquery with the invoices of all groups.
func (s *shop) invoices() string {
	groups := make([]string, s.groupCount())
	for g := range groups {
		groups[g] = fmt.Sprint(`SELECT n FROM invoices`, g)
	}
	return `(` + strings.Join(groups, ` UNION ALL `) + `) AS invoices`
}

// sell places orders and waits until all invoices are committed. A producer calls more before each
// order, with the order's number in this call, and ends if more returns false. Another call may
// follow if the number of orders was a multiple of producers.
func (s *shop) sell(ctx context.Context, more func(i int) bool) error {
	if err := s.produce(more); err != nil {
		return err
	}
	return s.await(ctx)
}

// produce is sell without the wait for the invoices.
func (s *shop) produce(more func(i int) bool) error {
	from := int(s.placed.Load())
	producers := producers
	if s.keys%producers != 0 { // otherwise a key would have several producers, and so no order
		producers = 1
	}
	errs := make([]error, producers)
	var group sync.WaitGroup
	for p := range producers {
		group.Go(func() {
			for i := p; errs[p] == nil && more(i); i += producers {
				errs[p] = s.path.place(s.order(from + i).among(s.keys))
				s.placed.Add(1)
			}
		})
	}
	group.Wait()
	return errors.Join(errs...)
}

// bill is the handler, with both of its steps in one transaction.
func (s *shop) bill(e placed, in txExec) error {
	if s.called != nil {
		s.called(e.N)
	}
	s.wait()
	return s.invoice(e, in)
}

// billInto is the handler that queues its statement.
func (s *shop) billInto(q *pgx.Batch, e placed) {
	s.wait()
	q.Queue(s.insertInvoice[e.Group], e.N).Fn = func(results pgx.BatchResults) error {
		return s.invoice(e, func(string, int) error {
			_, err := results.Exec()
			return err
		})
	}
}

// wait stands for a call to another system.
func (s *shop) wait() { time.Sleep(s.work) }

// invoice inserts an order's invoice. A second one violates the primary key, and so fails the run.
func (s *shop) invoice(e placed, in txExec) error {
	if err := in(s.insertInvoice[e.Group], e.N); err != nil {
		s.failure.CompareAndSwap(nil, new(fmt.Errorf("invoice %d: %w", e.N, err)))
		return err
	}
	// An earlier event of the key may come again, after its transaction was rolled back.
	if next, nth := &s.next[e.Group][e.N%e.keys()], int64(e.N/e.keys()); !next.CompareAndSwap(nth, nth+1) && next.Load() < nth {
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
	want := s.placed.Load() * int64(s.groupCount())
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
		if err := s.db.QueryRowContext(ctx, `SELECT count(*) FROM `+s.invoices()).Scan(&invoices); err != nil || invoices >= want {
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

// close stops the path. It returns an error unless each order has exactly one invoice in each group.
func (s *shop) close(ctx context.Context) error {
	if err := errors.Join(s.path.stop(), s.failed()); err != nil {
		return err
	}
	var invoices, pairs int64
	err := s.db.QueryRowContext(ctx, `SELECT count(*), count(orders.n) FROM `+s.invoices()+` LEFT JOIN orders ON orders.n = invoices.n`).Scan(&invoices, &pairs)
	switch want := s.placed.Load() * int64(s.groupCount()); {
	case err != nil:
		return err
	case invoices != want || pairs != want:
		return fmt.Errorf("%d orders have %d invoices, %d of them with the number of an order", s.placed.Load(), invoices, pairs)
	case s.path.ordered && s.overtaken.Load() != 0:
		return fmt.Errorf("%d events out of their key's order", s.overtaken.Load())
	}
	return nil
}
