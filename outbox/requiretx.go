package outbox

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
)

// ErrNoTx is returned with [WithRequireTx] if events are recorded outside a transaction.
var ErrNoTx = errors.New("not a transaction")

const passTx = "pass the transaction; with GORM this is tx.Statement.ConnPool"

// WithRequireTx makes Record and RecordAt return [ErrNoTx] if they get a connection pool. Such an event
// would be published even if the caller's transaction rolls back. By default the event is recorded, and
// the outbox logs one warning.
//
// The outbox recognises a *sql.DB, types that embed one, the pools of GORM and pgx, and a connection of
// pgx without a transaction. It cannot tell for other types, such as a *sql.Conn or a client of ent, and
// accepts them.
func WithRequireTx() Option { return option(func(c *config) { c.requireTx = true }) }

// checkTx refuses a pool, or warns about it.
func (o *Outbox) checkTx(ctx context.Context, tx Execer, topic string) error {
	pool := poolIn(tx)
	if pool == nil {
		return nil
	}
	if o.cfg.requireTx {
		return fmt.Errorf("outbox: record in %q: %T is %w: %s", topic, pool, ErrNoTx, passTx)
	}
	// An outbox without a logger gets that of its bus later, and can then still warn.
	if log := o.log.Get(); log.Enabled(ctx, slog.LevelWarn) && !o.warnedOfPool.Swap(true) {
		log.WarnContext(ctx, "event recorded outside a transaction", "outbox", o.Name(), "topic", topic, "got", fmt.Sprintf("%T", pool), "remedy", passTx)
	}
	return nil
}

// poolIn returns the caller's value if it commits each statement by itself, and otherwise nil.
func poolIn(tx Execer) any {
	switch tx := tx.(type) {
	case interface{ Commit() error }:
		return nil
	case interface{ Stats() sql.DBStats }, interface{ GetDBConn() (*sql.DB, error) }: // the second is GORM with PrepareStmt
		return tx
	case interface{ OutsideTx() any }: // package pgxoutbox
		return tx.OutsideTx()
	}
	return nil
}
