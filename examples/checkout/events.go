package main

import (
	"time"

	"github.com/seambus/seambus/event"
)

// Each service has its topic. There is no order between topics, so the checkout may get an answer
// before the order itself.
var (
	Orders    = event.NewTopic("orders", Placed{})
	Payments  = event.NewTopic("payments", Paid{}, Invoiced{})
	Stock     = event.NewTopic("stock", Reserved{}, SoldOut{})
	Decisions = event.NewTopic("decisions", Decided{})
)

// The events of these topics.
type (
	Placed struct {
		OrderID  string
		Patience time.Duration // how long the order waits for payment and stock
		Trouble  string        // what the simulated services do with this order
	}
	Paid     struct{ OrderID string }
	Invoiced struct{ OrderID string } // the checkout does not need this one
	Reserved struct{ OrderID string }
	SoldOut  struct{ OrderID string }
	// Decided needs no EventID: the saga derives an id that is the same after a restore.
	Decided struct{ OrderID, Action string }
)

func (Placed) EventType() string   { return "order.placed" }
func (Paid) EventType() string     { return "payment.received" }
func (Invoiced) EventType() string { return "payment.invoiced" }
func (Reserved) EventType() string { return "stock.reserved" }
func (SoldOut) EventType() string  { return "stock.sold-out" }
func (Decided) EventType() string  { return "checkout.decided" }

func (e Placed) PartitionKey() string   { return e.OrderID }
func (e Paid) PartitionKey() string     { return e.OrderID }
func (e Invoiced) PartitionKey() string { return e.OrderID }
func (e Reserved) PartitionKey() string { return e.OrderID }
func (e SoldOut) PartitionKey() string  { return e.OrderID }
func (e Decided) PartitionKey() string  { return e.OrderID }
