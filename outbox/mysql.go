package outbox

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"slices"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/db/mysqlpipe"
	store "github.com/seambus/seambus/internal/store/outboxstore"
)

// OpenMySQL is sql.Open("mysql", dsn) for a pool in whose transactions you record events. The program must
// import github.com/go-sql-driver/mysql. The pools of the configuration file need no such call.
//
// On MySQL and MariaDB, the connections of this pool write recorded events at the commit. So the events of a
// key get the order of their commits. [Outbox.Record] refuses an event with a key in any other pool.
func OpenMySQL(dsn string) (*sql.DB, error) {
	unused, err := sql.Open("mysql", dsn) // the only way to find a driver by its name
	if err != nil {
		return nil, fmt.Errorf("outbox: open MySQL: %w", err)
	}
	defer func() { _ = unused.Close() }() // it has no connection
	d, ok := unused.Driver().(driver.DriverContext)
	if !ok {
		return nil, errors.New("outbox: open MySQL: the driver is not github.com/go-sql-driver/mysql")
	}
	connector, err := d.OpenConnector(dsn)
	if err != nil {
		return nil, fmt.Errorf("outbox: open MySQL: %w", err)
	}
	return sql.OpenDB(WrapMySQL(connector)), nil
}

// WrapMySQL is [OpenMySQL] for a connector of github.com/go-sql-driver/mysql. Pass the result to sql.OpenDB,
// or to a library that traces statements.
func WrapMySQL(c driver.Connector) driver.Connector { return mysqlpipe.Wrap(c) }

var errOtherPool = event.Disclose(fmt.Errorf(`%w: replace sql.Open("mysql", dsn) with outbox.OpenMySQL(dsn), or sql.OpenDB(c) with `+
	`sql.OpenDB(outbox.WrapMySQL(c)), and give that pool to your ORM; see docs/reference/databases.md`, mysqlpipe.ErrNotHeld))

// insertAtCommit is [Outbox.insert] on MySQL. It returns the number of new rows that are written already.
func (o *Outbox) insertAtCommit(ctx context.Context, tx Execer, keys event.Keys, rows []store.Row) (written int64, _ error) {
	_, commits := tx.(interface{ Commit() error })
	hasKey := slices.ContainsFunc(rows, func(r store.Row) bool { return r.Key != "" })
	isTick := ctx.Value(scheduleKey{}) != nil // its transaction has locked the schedule's row already
	needsOrder := hasKey && !isTick && (commits || !o.cfg.optionalTx)
	for len(rows) > 0 {
		first, _ := store.FirstInsert(rows)
		part := rows[:first]
		rows = rows[first:]
		hold := &mysqlpipe.Hold{Required: needsOrder, Written: func(ctx context.Context, x dialect.Execer, n int64, err error) error {
			if err == nil {
				err = o.checkInserted(ctx, x, keys, part, n)
			}
			if err != nil {
				return o.recordFailed(part[0].Topic, tx, err)
			}
			o.relay.Recorded(n)
			return nil
		}}
		n, err := o.store.Writer.Insert(hold.With(ctx), tx, part)
		switch {
		case err != nil, hold.Taken:
		case needsOrder:
			err = errOtherPool
		default:
			written += n
			err = o.checkInserted(ctx, tx, keys, part, n)
		}
		if err != nil {
			return 0, err
		}
	}
	return written, nil
}
