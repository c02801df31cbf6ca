package pgxbus_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"go.uber.org/goleak"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/pgxbus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const keys = 40

type placed struct{ N int }

func (placed) EventType() string      { return "order.placed" }
func (p placed) PartitionKey() string { return strconv.Itoa(p.N % keys) }
func (p placed) EventID() string      { return fmt.Sprint("order-", p.N) }

type billed struct{ N int }

func (billed) EventType() string      { return "order.billed" }
func (b billed) PartitionKey() string { return strconv.Itoa(b.N) }

var (
	orders   = event.NewTopic("orders", placed{})
	invoices = event.NewTopic("invoices", billed{})
)

// shop is a service whose handler queues one row of the table effects for each event.
type shop struct {
	t      *testing.T
	db     *sql.DB
	topic  *event.Topic
	bus    *bus.Bus
	broker *memory.Transport
	box    *outbox.Outbox
	log    await.Buffer
	// more is called after the handler has queued its row. It may be nil.
	more func(context.Context, placed, *pgx.Batch) error

	mu    sync.Mutex
	calls map[int]int
}

// newShop adds parameters to the URL of its database.
func newShop(t *testing.T, parameters string) *shop {
	t.Helper()
	d := dialecttest.Postgres(t)
	d.DSN += parameters
	return shopOn(t, d.Migrated(t, dialect.SetInbox, dialect.SetOutbox))
}

func shopOn(t *testing.T, db *sql.DB) *shop {
	t.Helper()
	s := &shop{t: t, db: db, topic: orders, calls: make(map[int]int)}
	s.exec(`CREATE TABLE effects (seq serial, n int); CREATE SEQUENCE turns`)
	return s
}

// start gives each event two attempts, unless opts say otherwise.
func (s *shop) start(opts ...bus.SubscribeOption) {
	s.t.Helper()
	broker := memory.New()
	s.broker = broker
	in, err := inbox.New(s.db)
	s.check(err)
	s.box, err = outbox.New(s.db, broker)
	s.check(err)
	s.bus, err = bus.New(broker, bus.WithInbox(in), attempts(2), bus.WithLogger(slog.New(slog.NewTextHandler(&s.log, nil))))
	s.check(err)
	bus.Subscribe(s.bus, s.topic, "billing", append(opts, pgxbus.Writes(s.handle))...)
	ended := make(chan error, 1)
	go func() { ended <- s.bus.Run(context.Background()) }()
	await.Receive(s.t, "the bus is ready", s.bus.Ready())
	s.t.Cleanup(func() { s.check(errors.Join(s.bus.Shutdown(context.Background()), <-ended, broker.Close())) })
}

func attempts(n int) bus.SharedOption {
	return bus.WithRetry(middleware.RetryPolicy{MaxAttempts: n, InitialDelay: time.Millisecond, MaxDelay: time.Millisecond})
}

func (s *shop) handle(ctx context.Context, e placed, q *pgx.Batch) error {
	s.mu.Lock()
	s.calls[e.N]++
	s.mu.Unlock()
	q.Queue(`INSERT INTO effects (n) VALUES ($1)`, e.N)
	if s.more == nil {
		return nil
	}
	return s.more(ctx, e, q)
}

func (s *shop) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *shop) exec(statement string) {
	s.t.Helper()
	_, err := s.db.ExecContext(s.t.Context(), statement)
	s.check(err)
}

// publish sends the events from first to before end.
func (s *shop) publish(first, end int) {
	s.t.Helper()
	var all []event.Event
	for n := first; n < end; n++ {
		all = append(all, placed{n})
	}
	s.check(s.bus.Publish(s.t.Context(), s.topic, all...))
}

func (s *shop) await(query string, want any) {
	s.t.Helper()
	await.Success(s.t, "the query has its result", func() error { return s.compare(query, want) })
}

// awaitAcknowledged also returns if events were lost, so that the test can say which.
func (s *shop) awaitAcknowledged() {
	s.t.Helper()
	await.That(s.t, "each event is acknowledged", func() bool { return s.broker.Held() == 0 })
}

func (s *shop) want(query string, want any) {
	s.t.Helper()
	s.check(s.compare(query, want))
}

func (s *shop) compare(query string, want any) error {
	var got string
	s.check(s.db.QueryRowContext(s.t.Context(), `SELECT coalesce(CAST((`+query+`) AS text), '')`).Scan(&got))
	if got != fmt.Sprint(want) {
		return fmt.Errorf("%s: got %q, want %q", query, got, fmt.Sprint(want))
	}
	return nil
}

func (s *shop) callsOf(n int) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.calls[n]
}

// wantCalls checks the calls of the first n events. Those that are not in special have one.
func (s *shop) wantCalls(n int, special map[int]int) {
	s.t.Helper()
	for i := range n {
		want, ok := special[i]
		if !ok {
			want = 1
		}
		if got := s.callsOf(i); got != want {
			s.t.Errorf("event %d had %d calls, want %d", i, got, want)
		}
	}
}

const (
	effects      = `SELECT count(*) FROM effects`
	transactions = `SELECT count(DISTINCT CAST(xmin AS text)) FROM effects`
	deadLetters  = `SELECT string_agg(event_id, ' ' ORDER BY event_id) FROM seambus_parked WHERE state = 'dead'`
	finished     = `SELECT (SELECT count(*) FROM effects) + count(*) FROM seambus_parked WHERE state = 'dead'`
	overtaken    = `SELECT count(*) FROM effects a JOIN effects b ON a.n % 40 = b.n % 40 AND a.n <= b.n AND a.seq > b.seq`
)

// inOneBatch starts s, and lets the events from 1 to size share a batch. Event 0 stays in its call until
// release is called, so the batch starts only when it is full. Its events are in any order.
func (s *shop) inOneBatch(size int, opts ...bus.SubscribeOption) (release func()) {
	s.t.Helper()
	more, released := s.more, make(chan struct{})
	s.more = func(ctx context.Context, e placed, q *pgx.Batch) error {
		if e.N == 0 {
			<-released
		} else if more != nil {
			return more(ctx, e, q)
		}
		return nil
	}
	s.start(append(opts, bus.WithBatchSize(size), bus.WithBatchWait(time.Hour))...)
	release = sync.OnceFunc(func() { close(released) })
	s.t.Cleanup(release)
	s.publish(0, 1)
	await.That(s.t, "a lone event gets its call without a wait", func() bool { return s.callsOf(0) == 1 })
	s.publish(1, size+1)
	return release
}
