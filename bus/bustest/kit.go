package bustest

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/claimcheck"
	"github.com/seambus/seambus/internal/crash"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

// Kit is a bus for one test, with its own transport, database, outbox and inbox. It is cleaned up
// when the test ends. Its methods are safe for concurrent use, but those that wait or can fail the
// test must be called from the test's goroutine. On SQLite, handlers must not call methods that use
// the database, because the handler's transaction occupies the only connection.
type Kit struct {
	tb     testing.TB
	cfg    settings
	bubble bool
	broker *memory.Transport
	outer  *wire
	server *server // nil for SQLite in memory
	order  *order  // nil outside EveryOrder
	db     *sql.DB
	boxes  []*outbox.Outbox // the first is that of Kit.Outbox
	stack  *config.Stack    // nil without WithConfig
	in     *inbox.Inbox
	ctx    context.Context // for the test's own calls: a crash makes the call fail, and kills no process

	payloads  claimcheck.Memory // replaces the payload store of the config file
	databases databases
	processes processes
	replays   replays
	faults    faults
	hints     hints
	seen      journal
	changed   chan struct{} // wakes Settle
	moves     atomic.Int64  // counts calls of moved

	mu       sync.Mutex
	requests context.Context // ctx with the headers of SetHeader; nil before its first call
	bus      *bus.Bus
	used     bool          // the bus has run
	pool     *pgxpool.Pool // nil until Pool is called
}

// databases has the outboxes that the kit watches.
type databases struct {
	ahead atomic.Int64 // the duration that Advance has skipped outside a bubble

	mu   sync.Mutex
	list []database
}

// database is an outbox that the kit watches. Several may share db.
type database struct {
	db     *sql.DB
	prefix string
	store  *outbox.Operator
}

// New returns a kit with a bus, an in-memory transport and, by default, a SQLite database that
// contains an outbox and an inbox. Register handlers on [Kit.Bus], call [Kit.Start], record events,
// and wait for them with [Kit.Settle]. Nothing runs before Start. Pass [WithConfig] to test with
// your service's settings.
//
// New fails the test if an option is invalid. Inside a testing/synctest bubble, call it from the
// test's goroutine.
func New(tb testing.TB, opts ...Option) *Kit {
	tb.Helper()
	k := &Kit{
		tb: tb, cfg: configure(opts), bubble: inBubble(), changed: make(chan struct{}, 1),
		processes: processes{lives: make(map[*life]struct{}), calls: make(map[chan struct{}]struct{})},
		seen:      newJournal(), faults: faults{delayed: make(map[place]bool)},
	}
	if k.cfg.server != nil {
		k.server = connect(tb, k.bubble, *k.cfg.server)
	}
	if k.cfg.patience <= 0 {
		k.cfg.patience = realPatience
		if k.bubble {
			k.cfg.patience = bubblePatience
		}
	}
	k.ctx = crash.With(context.Background(), k.hook(nil))
	if !k.bubble {
		k.cfg.transport = append([]memory.Option{memory.WithLease(realLease)}, k.cfg.transport...)
		k.cfg.outbox = append([]outbox.Option{outbox.WithLeaseTTL(realLease)}, k.cfg.outbox...)
	}
	k.broker = memory.New(append(k.cfg.transport, memory.WithUnread("*"))...) // a test may have only the producer
	k.outer = &wire{Transport: k.broker, kit: k}
	tb.Cleanup(func() {
		if err := k.broker.Close(); err != nil {
			tb.Errorf("bustest: close the transport: %v", err)
		}
	})
	k.db = k.NewDB()
	if err := k.open(); err != nil {
		tb.Fatalf("bustest: %v", err)
	}
	tb.Cleanup(func() { k.seen.logFailures(tb) })
	tb.Cleanup(k.closePool)
	tb.Cleanup(k.Stop)
	return k
}

// inBubble reports whether the caller is in a synctest bubble. Package synctest has no function for
// this.
func inBubble() (in bool) {
	defer func() { in = recover() == nil }()
	synctest.Wait()
	return true
}

func (k *Kit) open() (err error) {
	k.tb.Helper()
	if k.in, err = inbox.New(k.db); err != nil {
		return err
	}
	drain := realDrain
	if k.bubble {
		drain = k.cfg.patience / 2 // a handler that sleeps may finish
	}
	opts := append(k.BusOptions(), bus.WithDrainTimeout(drain))
	boxOpts := append([]outbox.Option{outbox.WithRetention(retention)}, k.cfg.outbox...)
	if k.cfg.file != nil {
		return k.openFile(append(opts, k.cfg.bus...), boxOpts)
	}
	box, err := outbox.New(k.db, k.outer, boxOpts...)
	if err != nil {
		return err
	}
	k.boxes = []*outbox.Outbox{box}
	opts = append(opts, bus.WithOutbox(box))
	if !k.cfg.noInbox {
		opts = append(opts, bus.WithInbox(k.in))
	}
	k.bus, err = bus.New(k.outer, append(opts, k.cfg.bus...)...)
	return err
}

// NewDB returns another empty database, with the tables of outbox and inbox. The kit watches its
// outbox as with [Kit.Watch], and closes it at the end of the test. By default it is SQLite in memory
// with one connection; see [WithDatabase].
func (k *Kit) NewDB() *sql.DB {
	k.tb.Helper()
	open := k.hints.openSQLite
	if k.server != nil {
		open = k.server.create
	}
	db, remove, err := open(k.ctx)
	if err != nil {
		k.tb.Fatalf("bustest: open a database: %v", err)
	}
	k.tb.Cleanup(func() {
		if err := errors.Join(db.Close(), remove()); err != nil {
			k.tb.Errorf("bustest: close a database: %v", err)
		}
	})
	if err := migrate(db); err != nil {
		k.tb.Fatalf("bustest: open a database: %v", err)
	}
	k.Watch(db)
	return db
}

func migrate(db *sql.DB) error {
	d, err := dialect.For(db)
	if err != nil {
		return err
	}
	ctx := context.Background()
	if !d.CreatesTables() { // on SQLite the first watcher creates them
		err = errors.Join(migrateSchedules(db, dialect.DefaultPrefix), dbschema.Of(d).Migrate(ctx, db, dialect.SetWatch))
	}
	return errors.Join(err, dbschema.Of(d).Migrate(ctx, db, dialect.SetOutbox), dbschema.Of(d).Migrate(ctx, db, dialect.SetInbox))
}

func migrateSchedules(db *sql.DB, prefix string) error {
	d, err := dialect.For(db)
	if err != nil || d.CreatesTables() { // on SQLite the first schedule creates the table
		return err
	}
	return dbschema.Of(d).MigrateAs(context.Background(), db, dialect.SetRecurring, prefix)
}

// Watch adds the outbox in db to those that [Kit.Settle] waits for and [Kit.Recorded] lists. db is
// a database of the test that already has the outbox's tables.
func (k *Kit) Watch(db *sql.DB) {
	k.tb.Helper()
	k.databases.add(k.tb, db, dialect.DefaultPrefix)
}

func (w *databases) add(tb testing.TB, db *sql.DB, prefix string) {
	tb.Helper()
	store, err := outbox.NewOperator(db, outbox.WithTablePrefix(prefix))
	if err != nil {
		tb.Fatalf("bustest: watch a database: %v", err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.list = append(w.list, database{db, prefix, store})
}

// Bus returns the kit's bus. Register handlers on it before [Kit.Start].
func (k *Kit) Bus() *bus.Bus {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.bus
}

// BusOptions returns options for a bus that the code under test creates. With them, the kit's lists
// include this bus, and [Kit.FailAttempt] works on it. The kit's own bus already has them.
func (k *Kit) BusOptions() []bus.Option {
	return []bus.Option{bus.WithMiddleware(k.watchAttempt)}
}

// Transport returns the kit's transport, for a bus or an outbox that the code under test creates.
func (k *Kit) Transport() transport.Transport { return k.outer }

// DB returns the kit's database. It contains the kit's outbox and inbox, and the test may create
// tables in it. On SQLite it has one connection, so a handler must use its transaction.
// With [WithConfig] it is the database of the file's inbox, or else that of [Kit.Outbox].
func (k *Kit) DB() *sql.DB { return k.db }

// Outbox returns the outbox in [Kit.DB]. The kit's bus runs its relay.
//
// With [WithConfig] it is the file's outbox "default", or else the first by name; [Kit.Stack] has the
// others. If the file has none, the kit adds one for [Kit.Record].
func (k *Kit) Outbox() *outbox.Outbox { return k.boxes[0] }

// Inbox returns the inbox in [Kit.DB].
func (k *Kit) Inbox() *inbox.Inbox { return k.in }

// SetHeader adds a header to the events of subsequent [Kit.Record], [Kit.Publish] and [Kit.Do]
// calls, like [event.WithHeader]. An empty value removes the header.
func (k *Kit) SetHeader(name, value string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.requests = event.WithHeader(cmp.Or(k.requests, k.ctx), name, value)
}

func (k *Kit) withHeaders() context.Context {
	k.mu.Lock()
	defer k.mu.Unlock()
	return cmp.Or(k.requests, k.ctx)
}

// Record records events in the kit's outbox in one transaction. It fails the test on an error. An
// injected crash ([Kit.CrashAt]) is not an error: if the transaction was not committed, Record
// repeats it.
func (k *Kit) Record(topic *event.Topic, events ...event.Event) {
	k.tb.Helper()
	ctx := k.withHeaders()
	record := func(tx *sql.Tx) error { return k.Outbox().Record(ctx, tx, topic, events...) }
	err := k.Outbox().InTx(ctx, record)
	if errors.Is(err, errRecorded) {
		err = k.Outbox().InTx(ctx, record)
	}
	if err != nil && !errors.Is(err, errDied) {
		k.tb.Fatalf("bustest: %v", err)
	}
}

// Publish publishes events without the outbox. It fails the test on an error.
func (k *Kit) Publish(topic *event.Topic, events ...event.Event) {
	k.tb.Helper()
	if err := k.Bus().Publish(k.withHeaders(), topic, events...); err != nil {
		k.tb.Fatalf("bustest: %v", err)
	}
}

// Do calls fn, which is code under test that records events, and fails the test if it returns an
// error. After an injected crash, Do calls fn again regardless of its result, like a client that
// received no response. The first transaction may have committed, so the events need their own IDs
// ([event.Identified]).
//
// fn must use the context it receives, because the kit injects crashes through it. It reaches
// [Committed] only after it has recorded an event or, if it manages its own transaction, when it
// returns.
func (k *Kit) Do(fn func(ctx context.Context) error) {
	k.tb.Helper()
	for {
		crashed, err := k.request(fn)
		if crashed {
			continue // each injected crash happens once
		}
		if err != nil {
			k.tb.Fatalf("bustest: %v", err)
		}
		return
	}
}

// request calls fn once, and reports whether an injected crash has interrupted it.
func (k *Kit) request(fn func(ctx context.Context) error) (crashed bool, err error) {
	var died, recorded atomic.Bool
	hook := k.hook(nil)
	ctx := crash.With(k.withHeaders(), func(ctx context.Context, p crash.Point) error {
		if p == crash.Recorded {
			recorded.Store(true)
		}
		if p == crash.Committed && !recorded.Swap(false) {
			return nil // the crash is left for a request that records
		}
		err := hook(ctx, p)
		if err != nil {
			died.Store(true)
		}
		return err
	})
	if err = fn(ctx); err == nil && !died.Load() {
		err = crash.At(ctx, crash.Committed)
	}
	return died.Load(), err
}

// moved wakes Settle after something has happened.
func (k *Kit) moved() {
	k.moves.Add(1)
	select {
	case k.changed <- struct{}{}:
	default:
	}
}
