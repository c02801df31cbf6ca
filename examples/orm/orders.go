// Package orm shows how to use GORM, sqlc and ent with the outbox and inside a handler. It is a module
// of its own, so that Seambus depends on none of them.
//
// Each function whose name begins with Place saves an order, records its event, and calls pay. If pay
// fails, neither the order nor the event remains. handlers.go has the handlers.
//
// To begin a service of your own, copy examples/service.
package orm

import (
	"database/sql"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

//go:generate go tool ent generate --feature sql/execquery ./ent/schema
//go:generate go run github.com/sqlc-dev/sqlc/cmd/sqlc@v1.31.1 generate -f sqlc/sqlc.yaml

// OrderPlaced is the event of a new order.
type OrderPlaced struct {
	OrderID string `json:"orderId"`
}

// EventType returns the wire name.
func (OrderPlaced) EventType() string { return "order.placed" }

// PartitionKey keeps the events of an order in order.
func (e OrderPlaced) PartitionKey() string { return e.OrderID }

// Orders is the topic of [OrderPlaced].
var Orders = event.NewTopic("orders", OrderPlaced{})

// NewOutbox returns an outbox whose Record refuses a connection pool.
func NewOutbox(db *sql.DB, broker transport.Transport) (*outbox.Outbox, error) {
	return outbox.New(db, broker, outbox.WithMigrate())
}
