package dbschema

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// namedLock returns an expression for the name of the migration lock. Named locks belong to the whole
// server, so the name includes the database. It may have 64 characters.
func namedLock(prefix string) string {
	return `sha2(concat('seambus', database(), '` + prefix + `'), 256)`
}

// limitLockWaits sets the shortest time for which MySQL can wait for a table.
const limitLockWaits = `SET SESSION lock_wait_timeout = 1`

// onMySQL applies the missing steps, and closes conn. MySQL commits each statement of a step
// separately, so the statements are written to be repeated. It builds indexes while others write, but
// needs the table for itself at the beginning and the end of each ALTER TABLE.
func (m migrator) onMySQL(ctx context.Context, conn *sql.Conn) error {
	// The settings must not get into the pool. wait_timeout frees the migration lock of a frozen process.
	defer func() { _ = conn.Raw(func(any) error { return driver.ErrBadConn }) }()
	if _, err := conn.ExecContext(ctx, limitLockWaits+`, wait_timeout = 50, autocommit = 1`); err != nil {
		return err
	}
	return m.locked(ctx, conn, m.prefix, func() error {
		return m.retryLocks(ctx, func() error {
			watching, stop := context.WithCancel(ctx)
			ended := make(chan bool)
			go func() { ended <- m.endLockWaits(watching) }()
			err := m.applyMissing(ctx, conn)
			stop()
			if <-ended && dialect.TroubleOf(err) == dialect.Unanswered {
				return fmt.Errorf("%w: %w", errNoTableLock, err)
			}
			return err
		})
	})
}

// endLockWaits ends each statement of the migration that waits for a table for [tableLockWait], because
// lock_wait_timeout has only whole seconds. It returns when ctx ends, and reports whether it has ended
// a statement. It ignores errors: lock_wait_timeout still applies.
func (m migrator) endLockWaits(ctx context.Context) (ended bool) {
	const every = tableLockWait / 4
	query := `SELECT id FROM information_schema.processlist
WHERE id = IS_USED_LOCK(` + namedLock(m.prefix) + `) AND state = 'Waiting for table metadata lock'`
	running := time.Now()
	for {
		select {
		case <-time.After(every):
		case <-ctx.Done():
			return ended
		}
		conn, err := m.db.Conn(ctx) // an id is valid only on the server that has named it
		if err != nil {
			continue
		}
		var id uint64
		if conn.QueryRowContext(ctx, query).Scan(&id) != nil {
			running = time.Now()
		} else if time.Since(running) >= tableLockWait {
			// Wait for the answer, so that KILL cannot hit a later try.
			killing, cancel := context.WithTimeout(context.WithoutCancel(ctx), dbpool.Patience)
			_, _ = conn.ExecContext(killing, fmt.Sprintf(`KILL QUERY %d`, id))
			cancel()
			ended = true
		}
		_ = conn.Close()
	}
}
