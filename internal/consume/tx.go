package consume

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
)

// Transaction is the inbox transaction in which a handler runs. Goroutines of the handler may call its methods.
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
	// Lookup is locked while package outbox reads rows in Tx. MySQL allows no other statement meanwhile.
	Lookup sync.Mutex

	mu        sync.Mutex // for after
	after     []func()
	followUps followUps
	whole     *Transaction // set by Part
	ended     atomic.Bool  // a goroutine may keep the handler's context for longer
	joined    sync.Mutex   // locked while Join runs
	aborted   error        // why Join has rolled Tx back; guarded by joined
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

// End notes that the handler can no longer write in t. It waits for a running [Transaction.Join], whose
// writes must not be committed in part. It returns an error if Join has had to roll t back.
func (t *Transaction) End() error {
	t.ended.Store(true)
	t.joined.Lock()
	defer t.joined.Unlock()
	return t.aborted
}

var (
	errQueued  = event.Disclose(fmt.Errorf("%w, and this handler only queues its statements: add them to its batch", ErrNested))
	errOverlap = event.Disclose(fmt.Errorf("%w, where calls of InTx cannot overlap: pass the transaction on, or make the calls one after the other", ErrNested))
)

// Join runs fn in a savepoint of t, and rolls back to it if fn fails or panics. It returns fn's error unchanged.
// If t has ended, Join returns false and does not call fn.
func (t *Transaction) Join(ctx context.Context, fn func() error) (joined bool, err error) {
	if t.whole != nil {
		return true, errQueued
	}
	if !t.joined.TryLock() { // a rollback of one call would undo the writes of the other
		return !t.ended.Load(), errOverlap
	}
	defer t.joined.Unlock()
	if t.ended.Load() {
		return false, nil
	}
	if err := cmp.Or(t.aborted, ctx.Err()); err != nil {
		return true, err
	}
	exec := func(statement string) error {
		// Drivers close the connection if a statement is canceled, and the handler may still need it.
		_, err := t.Tx.ExecContext(context.WithoutCancel(ctx), statement+` seambus_intx`)
		return err
	}
	if err := exec(`SAVEPOINT`); err != nil {
		return true, err
	}
	released := false
	defer func() {
		if released {
			return
		}
		if failed := exec(`ROLLBACK TO SAVEPOINT`); failed != nil || exec(`RELEASE SAVEPOINT`) != nil {
			t.abort(cmp.Or(err, failed))
		}
	}()
	if err = cmp.Or(fn(), ctx.Err()); err == nil {
		err = exec(`RELEASE SAVEPOINT`)
	}
	released = err == nil
	return true, err
}

// abort rolls t back after its savepoint was lost. After a deadlock on MySQL, the handler's further
// statements would otherwise commit one by one.
func (t *Transaction) abort(cause error) {
	_ = t.Tx.Rollback() // if it fails, the connection is lost, and the server rolls back
	// The driver's error is not wrapped, so that a loop which repeats InTx after a deadlock ends.
	t.aborted = errors.New("the handler's transaction has ended during InTx, so the handler must run again")
	if dialect.TroubleOf(cause) == dialect.Deadlock {
		t.aborted = fmt.Errorf("%w: %w", t.aborted, dialect.ErrConflict)
	}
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
		t.mu.Lock()
		defer t.mu.Unlock()
		t.after = append(t.after, fn)
	}
	return t != nil
}

// Committed runs the functions of [AfterCommit] in order and removes them.
func (t *Transaction) Committed() {
	t.mu.Lock()
	after := t.after
	t.after = nil
	t.mu.Unlock()
	for _, fn := range after {
		fn()
	}
}
