package consume

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"sync"
	"sync/atomic"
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
	whole     *Transaction // set by Part
	ended     atomic.Bool  // a goroutine may keep the handler's context for longer
}

// ErrNested is inbox.ErrNested.
var ErrNested = errors.New("already inside an inbox transaction")

// Part returns the share of one event in t, for a handler that only queues its statements.
func (t *Transaction) Part() *Transaction {
	return &Transaction{Began: t.Began, Claims: t.Claims, whole: t}
}

// IsOpenOn reports whether t is a transaction of this pool, and has not ended. Any goroutine may call it.
func (t *Transaction) IsOpenOn(pool any) bool {
	t = cmp.Or(t.whole, t)
	return t.Pool == pool && !t.ended.Load()
}

// End notes that the handler can no longer write in t.
func (t *Transaction) End() { t.ended.Store(true) }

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
