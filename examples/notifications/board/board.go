// Package board stores what a web page shows of the orders. Each event becomes one line of a
// journal, in the inbox's transaction: once, in order, and without stale versions. The page's
// stream, the table of orders and the optional cache are derived from the journal. The number of a
// journal line says how far each of them is.
package board

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/trace"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/examples/fulfillment/contract"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// Group is the page's consumer group. It is the second group on the orders topic.
const Group = "notifications"

// written tells all processes that the journal has a new line.
type written struct {
	Order int64 `json:"order"`
}

func (written) EventType() string      { return "board.written" }
func (e written) PartitionKey() string { return strconv.FormatInt(e.Order, 10) }

var topic = event.NewTopic("board", written{})

// Change is a line of the journal.
type Change struct {
	Seq   int64  `json:"seq"`
	Order int64  `json:"order"`
	Type  string `json:"type"`
	// From and Status are the old and the new status of the order. Both are empty if the event is
	// not about a status.
	From    string    `json:"from,omitempty"`
	Status  string    `json:"status,omitempty"`
	Version uint64    `json:"version,omitempty"`
	EventID string    `json:"eventId"`
	Trace   string    `json:"trace,omitempty"`
	At      time.Time `json:"at"` // when the event was recorded
}

// Card is an order on the board. Seq is the number of its last change.
type Card struct {
	Order   int64     `json:"order"`
	Status  string    `json:"status"`
	Version uint64    `json:"version"`
	Seq     int64     `json:"seq"`
	At      time.Time `json:"at"`
}

// Board applies events to its own SQLite database. It is safe for concurrent use.
type Board struct {
	db    *sql.DB
	bus   *bus.Bus
	box   *outbox.Outbox
	cache Cache // nil if no cache is configured
	epoch string
	wake  chan struct{}
	// passed is the newest change that Follow has passed to the audience.
	passed atomic.Int64
	// cold is true while readers must not use the cache.
	cold atomic.Bool
}

var schemas = []string{
	`CREATE TABLE IF NOT EXISTS board_journal (
	seq         INTEGER NOT NULL PRIMARY KEY AUTOINCREMENT,
	order_id    INTEGER NOT NULL,
	type        TEXT    NOT NULL,
	from_status TEXT    NOT NULL,
	status      TEXT    NOT NULL,
	version     INTEGER NOT NULL,
	event_id    TEXT    NOT NULL,
	trace       TEXT    NOT NULL,
	at          INTEGER NOT NULL
)`,
	`CREATE INDEX IF NOT EXISTS board_journal_order ON board_journal (order_id, seq)`,
	`CREATE TABLE IF NOT EXISTS board_orders (
	order_id INTEGER NOT NULL PRIMARY KEY,
	status   TEXT    NOT NULL,
	version  INTEGER NOT NULL,
	seq      INTEGER NOT NULL,
	at       INTEGER NOT NULL
)`,
	`CREATE INDEX IF NOT EXISTS board_orders_status ON board_orders (status, seq)`,
	`CREATE TABLE IF NOT EXISTS board_sync (one INTEGER NOT NULL PRIMARY KEY, epoch TEXT NOT NULL, synced INTEGER NOT NULL)`,
}

// New creates a board with its own bus. The cache may be nil.
func New(ctx context.Context, db *sql.DB, t transport.Transport, cache Cache, opts ...bus.Option) (*Board, error) {
	in, err := inbox.New(db, inbox.WithMigrate())
	if err != nil {
		return nil, err
	}
	box, err := outbox.New(db, t, outbox.WithMigrate())
	if err != nil {
		return nil, err
	}
	own, err := bus.New(t, append(opts, bus.WithSource("/notifications"), bus.WithOneMachine(), bus.WithInbox(in), bus.WithOutbox(box))...)
	if err != nil {
		return nil, err
	}
	return On(ctx, db, own, box, cache)
}

// On creates the tables and subscribes the board on an existing bus, for example that of a
// configuration. The bus's inbox and box must be in db. The cache may be nil.
func On(ctx context.Context, db *sql.DB, on *bus.Bus, box *outbox.Outbox, cache Cache) (*Board, error) {
	for _, s := range schemas {
		if _, err := db.ExecContext(ctx, s); err != nil {
			return nil, fmt.Errorf("board: schema: %w", err)
		}
	}
	b := &Board{db: db, bus: on, box: box, cache: cache, wake: make(chan struct{}, 1)}
	_, err := db.ExecContext(ctx, `INSERT INTO board_sync (one, epoch, synced) VALUES (1, ?, 0) ON CONFLICT DO NOTHING`, rand.Text())
	if err == nil {
		err = db.QueryRowContext(ctx, `SELECT epoch FROM board_sync`).Scan(&b.epoch)
	}
	if err != nil {
		return nil, fmt.Errorf("board: %w", err)
	}
	// One process handles an event, and each process has browsers. So each one watches the follow-up event.
	bus.Watch(on, topic, func(context.Context, written) { b.Wake() }, bus.OnMissed(func(context.Context) { b.Wake() }))
	// Each event contains the order's whole status, so later events need not wait for a dead letter.
	bus.Handle(on, contract.Orders, Group, b.moved, bus.WithOnDead(bus.PassKey))
	bus.Subscribe(on, contract.Fulfillment, Group,
		bus.On(func(ctx context.Context, e contract.FulfillmentStarted) error {
			return b.fulfillment(ctx, e.OrderID, e.EventType())
		}),
		bus.On(func(ctx context.Context, e contract.FulfillmentCompleted) error {
			return b.fulfillment(ctx, e.OrderID, e.EventType())
		}))
	return b, nil
}

// Bus returns the bus that handles the events.
func (b *Board) Bus() *bus.Bus { return b.bus }

// Epoch identifies this database, because another database uses the same line numbers.
func (b *Board) Epoch() string { return b.epoch }

// Wake tells Follow that there may be new changes.
func (b *Board) Wake() {
	select {
	case b.wake <- struct{}{}:
	default:
	}
}

// moved runs in the inbox's transaction, and only for a version newer than the last one.
func (b *Board) moved(ctx context.Context, e contract.OrderStatusChanged) error {
	var from string
	err := inbox.Tx(ctx).QueryRowContext(ctx, latestStatus, e.OrderID, e.OrderID).Scan(&from)
	if err != nil && !errors.Is(err, sql.ErrNoRows) {
		return fmt.Errorf("board: order %d: %w", e.OrderID, err)
	}
	return b.writeJournal(ctx, Change{Order: e.OrderID, Type: e.EventType(), From: from, Status: e.Status, Version: e.Version})
}

// latestStatus reads an order's status from the journal. The journal may have no lines of an old
// order; then the status is in the table.
const latestStatus = `SELECT status FROM (
	SELECT status, seq FROM (SELECT status, seq FROM board_journal WHERE order_id = ? AND status <> '' ORDER BY seq DESC LIMIT 1)
	UNION ALL SELECT status, seq FROM board_orders WHERE order_id = ?
) ORDER BY seq DESC LIMIT 1`

func (b *Board) fulfillment(ctx context.Context, order int64, what string) error {
	return b.writeJournal(ctx, Change{Order: order, Type: what})
}

func (b *Board) writeJournal(ctx context.Context, c Change) error {
	if env, ok := event.FromContext(ctx); ok {
		c.EventID, c.At = env.ID, env.Time
	}
	if id := trace.SpanContextFromContext(ctx).TraceID(); id.IsValid() {
		c.Trace = id.String()
	}
	_, err := inbox.Tx(ctx).ExecContext(ctx, `INSERT INTO board_journal (order_id, type, from_status, status, version, event_id, trace, at)
VALUES (?, ?, ?, ?, ?, ?, ?, ?)`, c.Order, c.Type, c.From, c.Status, c.Version, c.EventID, c.Trace, c.At.UnixMilli())
	if err != nil {
		return fmt.Errorf("board: order %d: %w", c.Order, err)
	}
	return b.box.Record(ctx, inbox.Tx(ctx), topic, written{c.Order})
}
