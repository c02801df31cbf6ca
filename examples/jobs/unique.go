package main

import (
	"context"
	"log"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/outbox"
)

var (
	Invoices = event.NewTopic("invoices", InvoiceDue{}, BillingDue{})
	Balances = event.NewTopic("balances", BalanceChanged{})
)

// InvoiceDue is a unique job: it takes effect once for a customer and a month.
type InvoiceDue struct{ Customer, Month string }

func (InvoiceDue) EventType() string      { return "invoice.due" }
func (e InvoiceDue) PartitionKey() string { return e.Customer }

// BillingDue asks for the invoices of all customers.
type BillingDue struct{ Month string }

func (BillingDue) EventType() string      { return "billing.due" }
func (e BillingDue) PartitionKey() string { return e.Month }

// BalanceChanged tells the caches of the web processes.
type BalanceChanged struct{ Customer string }

func (BalanceChanged) EventType() string      { return "balance.changed" }
func (e BalanceChanged) PartitionKey() string { return e.Customer }

const monthlyCents = 900

// Billing charges each customer once a month. A customer begins with the first invoice.
// The nightly jobs of all customers go through Bulk, so that they delay no urgent work.
type Billing struct{ Outbox, Bulk *outbox.Outbox }

func (c Billing) Register(b *bus.Bus) {
	c.Outbox.Every("billing", "0 3 * * *", time.UTC, Invoices, func(due time.Time) event.Event {
		return BillingDue{due.Format("2006-01")}
	})
	bus.Subscribe(b, Invoices, "billing", bus.On(c.billAll), bus.On(c.writeInvoice))
}

func (c Billing) billAll(ctx context.Context, e BillingDue) error {
	rows, err := inbox.Tx(ctx).QueryContext(ctx, `SELECT id FROM customers`)
	if err != nil {
		return err
	}
	defer func() { _ = rows.Close() }()
	var jobs []event.Event
	for rows.Next() {
		job := InvoiceDue{Month: e.Month}
		if err := rows.Scan(&job.Customer); err != nil {
			return err
		}
		jobs = append(jobs, job)
	}
	if err := rows.Err(); err != nil {
		return err
	}
	return c.Bulk.Record(ctx, inbox.Tx(ctx), Invoices, jobs...)
}

// writeInvoice relies on the table's PRIMARY KEY (customer, month).
func (c Billing) writeInvoice(ctx context.Context, e InvoiceDue) error {
	res, err := inbox.Tx(ctx).ExecContext(ctx, `INSERT INTO invoices VALUES ($1, $2) ON CONFLICT DO NOTHING`, e.Customer, e.Month)
	if err != nil {
		return err
	}
	if n, err := res.RowsAffected(); err != nil || n == 0 {
		return err // nil if the month already has its invoice
	}
	return c.charge(ctx, e)
}

func (c Billing) charge(ctx context.Context, e InvoiceDue) error {
	log.Printf("write the invoice of %s for %s", e.Customer, e.Month)
	_, err := inbox.Tx(ctx).ExecContext(ctx, `INSERT INTO customers VALUES ($1, $2)
		ON CONFLICT (id) DO UPDATE SET balance = customers.balance + $2`, e.Customer, monthlyCents)
	if err != nil {
		return err
	}
	return c.Outbox.Record(ctx, inbox.Tx(ctx), Balances, BalanceChanged{e.Customer})
}
