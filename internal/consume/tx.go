package consume

import (
	"context"
	"database/sql"
	"sync"
	"time"
)

// Transaction is the inbox transaction in which a handler runs. It is not safe for concurrent use.
type Transaction struct {
	Tx *sql.Tx
	// Pool identifies the pool of Tx; see dbpool.Connections.ID.
	Pool any
	Conn *sql.Conn // the connection of Tx; only on PostgreSQL
	// Owner is the *dbpool.Tx that ends Tx; only on PostgreSQL. With its type, package middleware would link pgx.
	Owner any
	// Began is when BEGIN had returned, so after the wait for a connection.
	Began time.Time
	// Claims knows the events that the transaction handles.
	Claims Claims
	// Recorded has the first row that the handler has recorded with each chosen id. Package outbox fills it.
	Recorded sync.Map

	after     []func()
	followUps followUps
}

type transactionKey struct{}

// WithTransaction returns a context that contains t. The caller must call [Transaction.Committed]
// after the commit.
func WithTransaction(ctx context.Context, t *Transaction) context.Context {
	return context.WithValue(ctx, transactionKey{}, t)
}

// TransactionOf returns the transaction in ctx, or nil.
func TransactionOf(ctx context.Context) *Transaction {
	t, _ := ctx.Value(transactionKey{}).(*Transaction)
	return t
}

// AfterCommit runs fn after the transaction in ctx has committed. It returns false and does nothing
// if ctx has no transaction.
func AfterCommit(ctx context.Context, fn func()) bool {
	t := TransactionOf(ctx)
	if t != nil {
		t.after = append(t.after, fn)
	}
	return t != nil
}

// Committed runs the functions of [AfterCommit] in order and removes them.
func (t *Transaction) Committed() {
	after := t.after
	t.after = nil
	for _, fn := range after {
		fn()
	}
}
