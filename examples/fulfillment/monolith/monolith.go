// Package monolith owns the orders. It changes an order and records the event in one transaction.
// The code that changes orders does not use the broker.
package monolith

import (
	"context"
	"database/sql"
	"fmt"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/examples/fulfillment/contract"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// takeover is the lease time of the relay. After a crash, the restarted program waits this long for
// the old one's rows.
const takeover = 2 * time.Second

// schema works on all databases. The statements below have a version for each kind.
const schema = `CREATE TABLE IF NOT EXISTS orders (
	order_id    BIGINT      NOT NULL PRIMARY KEY,
	status      TEXT        NOT NULL,
	version     BIGINT      NOT NULL,
	fulfillment VARCHAR(32) NOT NULL DEFAULT ''
)`

var changes = map[string]string{
	"sqlite": `INSERT INTO orders (order_id, status, version) VALUES (?, ?, ?)
ON CONFLICT (order_id) DO UPDATE SET status = excluded.status, version = excluded.version WHERE orders.version < excluded.version`,
	"postgres": `INSERT INTO orders (order_id, status, version) VALUES ($1, $2, $3)
ON CONFLICT (order_id) DO UPDATE SET status = excluded.status, version = excluded.version WHERE orders.version < excluded.version`,
	"mysql": `INSERT INTO orders (order_id, status, version) VALUES (?, ?, ?)
ON DUPLICATE KEY UPDATE status = IF(version < VALUES(version), VALUES(status), status), version = GREATEST(version, VALUES(version))`,
}

var fulfillmentUpdates = map[string]string{
	"sqlite":   `UPDATE orders SET fulfillment = ? WHERE order_id = ?`,
	"postgres": `UPDATE orders SET fulfillment = $1 WHERE order_id = $2`,
	"mysql":    `UPDATE orders SET fulfillment = ? WHERE order_id = ?`,
}

// DB is the monolith's database.
type DB struct {
	*sql.DB
	// Kind is "sqlite", "postgres" or "mysql". Default: "sqlite".
	Kind string
}

// Monolith changes orders, and receives the events of the fulfillment service.
type Monolith struct {
	db     DB
	box    *outbox.Outbox
	in     *inbox.Inbox
	bus    *bus.Bus
	change *sql.Stmt
	keys   event.Keys
}

// New prepares the tables and subscribes to the fulfillment service's events.
func New(ctx context.Context, db DB, t transport.Transport) (*Monolith, error) {
	return NewEncrypted(ctx, db, t, nil)
}

// Keys returns the keys of the topic orders, or nil.
func (m *Monolith) Keys() event.Keys { return m.keys }

// NewEncrypted is like [New], with the keys of each encrypted topic.
func NewEncrypted(ctx context.Context, db DB, t transport.Transport, keys map[string]event.Keys) (*Monolith, error) {
	var encrypt []outbox.Option
	var decrypt []bus.Option
	for topic, k := range keys {
		encrypt, decrypt = append(encrypt, outbox.WithEncryption(topic, k)), append(decrypt, bus.WithEncryption(topic, k))
	}
	if db.Kind == "" {
		db.Kind = "sqlite"
	}
	if _, err := db.ExecContext(ctx, schema); err != nil {
		return nil, fmt.Errorf("monolith: schema: %w", err)
	}
	if err := prepareRequests(ctx, db); err != nil {
		return nil, err
	}
	box, err := outbox.New(db.DB, t, append(encrypt, outbox.WithName("monolith"), outbox.WithSource("/monolith"),
		outbox.WithLeaseTTL(takeover), outbox.WithMigrate(), outbox.WithSharedTransactions())...)
	if err != nil {
		return nil, err
	}
	in, err := inbox.New(db.DB, inbox.WithMigrate())
	if err != nil {
		return nil, err
	}
	b, err := bus.New(t, append(decrypt, bus.WithInbox(in))...)
	if err != nil {
		return nil, err
	}
	change, err := db.PrepareContext(ctx, changes[db.Kind])
	if err != nil {
		return nil, fmt.Errorf("monolith: prepare: %w", err)
	}
	m := &Monolith{db: db, box: box, in: in, bus: b, change: change, keys: keys[contract.Orders.Name()]}
	bus.Subscribe(b, contract.Fulfillment, "monolith",
		bus.On(func(ctx context.Context, e contract.FulfillmentStarted) error {
			return m.setFulfillment(ctx, e.OrderID, "started")
		}),
		bus.On(func(ctx context.Context, e contract.FulfillmentCompleted) error {
			return m.setFulfillment(ctx, e.OrderID, "completed")
		}))
	return m, nil
}

// Change changes an order and records the event. This writes a row and makes no network call to the
// broker. If a change is repeated, for example after a timeout, it is recorded only once.
func (m *Monolith) Change(ctx context.Context, e contract.OrderStatusChanged) error {
	return m.box.InTx(ctx, func(tx *sql.Tx) error {
		if _, err := tx.StmtContext(ctx, m.change).ExecContext(ctx, e.OrderID, e.Status, e.Version); err != nil {
			return fmt.Errorf("monolith: order %d: %w", e.OrderID, err)
		}
		return m.box.Record(ctx, tx, contract.Orders, e)
	})
}

// setFulfillment stores the fulfillment state of an order in the inbox's transaction.
func (m *Monolith) setFulfillment(ctx context.Context, order int64, state string) error {
	if _, err := inbox.Tx(ctx).ExecContext(ctx, fulfillmentUpdates[m.db.Kind], state, order); err != nil {
		return fmt.Errorf("monolith: order %d: %w", order, err)
	}
	return nil
}

// Refuse stores an invalid line as a dead letter.
func (m *Monolith) Refuse(ctx context.Context, id string, raw []byte, reason error) error {
	return Refuse(ctx, m.in, id, raw, reason)
}

// Refuse stores an invalid line, byte for byte, as a dead letter in the inbox.
func Refuse(ctx context.Context, in *inbox.Inbox, id string, raw []byte, reason error) error {
	env := &event.Envelope{ID: id, Source: "/monolith", Data: raw}
	return in.Put(ctx, &event.DeadLetter{
		Message: env.Message(), Topic: contract.Orders.Name(), Group: "monolith", Handler: "input",
		ID: id, Source: env.Source, Class: event.ClassContract, Reason: reason.Error(),
	})
}

// Outbox returns the monolith's outbox, for its relay and the report.
func (m *Monolith) Outbox() *outbox.Outbox { return m.box }

// Bus returns the bus that handles the fulfillment service's events.
func (m *Monolith) Bus() *bus.Bus { return m.bus }
