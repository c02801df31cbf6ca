package dbpool

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"

	"github.com/seambus/seambus/internal/db/dialect"
)

// ErrRolledBack is returned if the database has rolled back a transaction before its commit. MySQL
// does this after a deadlock. It then commits each later statement separately, and the commit
// succeeds without effect.
var ErrRolledBack = errors.New("the database rolled the transaction back before its commit, as after a deadlock: repeat the whole transaction, " +
	"never a single statement")

// TxWatch detects whether a transaction is still open. The zero value does nothing. PostgreSQL and
// SQLite need no watch: PostgreSQL refuses statements after an error, and SQLite refuses the
// commit.
type TxWatch struct {
	begin, end string
	pool       *Pool
	blocks     bool // the server runs CommitIfOpen
}

// WatchTx returns the watch for db. It costs each transaction at most one round trip on MariaDB. On
// MySQL it costs two, because MySQL has no variable that shows an open transaction.
func WatchTx(ctx context.Context, db *sql.DB, d dialect.Dialect) TxWatch {
	if d.Name() != dialect.MySQL {
		return TxWatch{}
	}
	const state = `SELECT @@in_transaction`
	pool := NewPool(db, d, Patience)
	var open bool
	if db.QueryRowContext(ctx, state).Scan(&open) == nil {
		return TxWatch{end: state, pool: pool, blocks: pool.hasBlocks(ctx, db)}
	}
	return savepointWatch(pool)
}

// savepointWatch uses a savepoint, because a rollback deletes the savepoints of its transaction.
func savepointWatch(p *Pool) TxWatch {
	return TxWatch{begin: `SAVEPOINT seambus_watch`, end: `RELEASE SAVEPOINT seambus_watch`, pool: p}
}

// Condition returns an expression that is true while the transaction is open. It is empty if the
// database has none.
func (w TxWatch) Condition() string {
	if w.begin != "" {
		return ""
	}
	return strings.TrimPrefix(w.end, "SELECT ")
}

// Begin must be called at the start of the transaction.
func (w TxWatch) Begin(ctx context.Context, tx *sql.Tx) error {
	if w.begin == "" {
		return nil
	}
	return w.pool.Do(ctx, func(ctx context.Context) error {
		_, err := tx.ExecContext(ctx, w.begin)
		return err
	})
}

// Check must be called before the commit. Its error wraps [ErrRolledBack] if the transaction is no
// longer open.
func (w TxWatch) Check(ctx context.Context, tx *sql.Tx) error {
	if w.end == "" {
		return nil
	}
	return w.pool.Do(ctx, func(ctx context.Context) error { return w.check(ctx, tx) })
}

func (w TxWatch) check(ctx context.Context, tx *sql.Tx) error {
	if w.begin != "" {
		_, err := tx.ExecContext(ctx, w.end)
		if err != nil && strings.Contains(err.Error(), "Error 1305") {
			return fmt.Errorf("%w: %w", ErrRolledBack, err)
		}
		return err
	}
	var open bool
	if err := tx.QueryRowContext(ctx, w.end).Scan(&open); err != nil {
		return err
	}
	if !open {
		return ErrRolledBack
	}
	return nil
}

const rolledBack = `seambus: rolled back`

// CommitIfOpen is the block with which [TxWatch.Commit] commits on MariaDB. Package mysqlpipe prepares it.
const CommitIfOpen = `IF @@in_transaction THEN COMMIT; ` + RestoreOnMySQL + `;
ELSE SIGNAL SQLSTATE '25000' SET MESSAGE_TEXT = '` + rolledBack + `'; END IF`

// Commit calls [TxWatch.Check], and commits. On MariaDB one block does both, if that saves a round trip.
func (w TxWatch) Commit(ctx context.Context, t *Tx) error {
	if !w.blocks || !t.blockSavesRoundTrip() {
		if err := w.Check(ctx, t.SQL); err != nil {
			return err
		}
		return t.Commit()
	}
	err := t.CommitBy(func(ctx context.Context) error {
		_, err := t.SQL.ExecContext(ctx, CommitIfOpen)
		return err
	})
	if err != nil && strings.Contains(err.Error(), rolledBack) {
		return ErrRolledBack
	}
	return err
}
