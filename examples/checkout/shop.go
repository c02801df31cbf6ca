package main

import (
	"context"
	"database/sql"
	"strconv"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/outbox"
)

const (
	soldOut  = "sold out"
	unpaid   = "never paid"
	paidLate = "paid just after the deadline"
)

// order returns the order with number n. Three of ten have trouble.
func order(n int) Placed {
	e := Placed{OrderID: strconv.Itoa(n), Patience: time.Hour, Trouble: [10]string{soldOut, unpaid, paidLate}[n%10]}
	if e.Trouble == unpaid || e.Trouble == paidLate {
		e.Patience = time.Second
	}
	return e
}

func place(ctx context.Context, box *outbox.Outbox, n int) error {
	return box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, Orders, order(n)) })
}

// The ledger has no unique key, so a decision that was made twice would be there twice.
const createLedger = `CREATE TABLE ledger (order_id text, action text)`

// register adds the checkout to a bus, and the services around it.
func register(b *bus.Bus, box *outbox.Outbox) error {
	bus.Handle(b, Orders, "bank", func(ctx context.Context, e Placed) error {
		switch e.Trouble {
		case unpaid:
			return nil
		case paidLate:
			return box.RecordAt(ctx, inbox.Tx(ctx), Payments, time.Now().Add(e.Patience), Paid{e.OrderID})
		}
		return box.Record(ctx, inbox.Tx(ctx), Payments, Paid{e.OrderID})
	})
	bus.Handle(b, Orders, "warehouse", func(ctx context.Context, e Placed) error {
		if e.Trouble == soldOut {
			return box.Record(ctx, inbox.Tx(ctx), Stock, SoldOut{e.OrderID})
		}
		return box.Record(ctx, inbox.Tx(ctx), Stock, Reserved{e.OrderID})
	})
	keepLedger(b, box.Dialect())
	return checkout.Register(b, box)
}

func keepLedger(b *bus.Bus, dialect string) {
	insert := `INSERT INTO ledger VALUES (?, ?)`
	if dialect == "postgres" {
		insert = `INSERT INTO ledger VALUES ($1, $2)`
	}
	bus.Handle(b, Decisions, "ledger", func(ctx context.Context, e Decided) error {
		_, err := inbox.Tx(ctx).ExecContext(ctx, insert, e.OrderID, e.Action)
		return err
	})
}
