package dbpool

import (
	"context"
	"database/sql"
	"strings"

	"github.com/seambus/seambus/internal/db/dialect"
)

// Short runs fn in a transaction in which no code of the user runs. The whole transaction has the
// deadline of [Pool.Do], and the server ends it if it is idle for [Pool.Idle]. This costs no round
// trip on PostgreSQL and MariaDB, and two on MySQL.
//
// The isolation level is read committed. On SQLite the transaction takes the write lock at once: if
// it read first and another process wrote meanwhile, SQLite would refuse the lock.
func (p *Pool) Short(ctx context.Context, fn func(ctx context.Context, tx dialect.Querier) error) error {
	return p.Conn(ctx, func(ctx context.Context, c *sql.Conn) error { return p.ShortOn(ctx, c, fn) })
}

// ShortOn is [Pool.Short] on the caller's connection. Call it inside [Pool.Do] or [Pool.Conn]. It
// closes c if the state of the session is unknown.
func (p *Pool) ShortOn(ctx context.Context, c *sql.Conn, fn func(ctx context.Context, tx dialect.Querier) error) error {
	return p.short(ctx, c, p.begin, fn)
}

func (p *Pool) short(
	ctx context.Context, c *sql.Conn, begin func(context.Context, *sql.Conn) error, fn func(context.Context, dialect.Querier) error,
) (err error) {
	committed := false
	defer func() {
		switch {
		case committed:
		case !p.dialect.Shared():
			_ = p.end(context.WithoutCancel(ctx), c, `ROLLBACK`) // fails if SQLite has rolled back itself
		case p.end(ctx, c, `ROLLBACK`) != nil:
			Discard(c)
		}
	}()
	if err := begin(ctx, c); err != nil {
		return err
	}
	if err := fn(ctx, c); err != nil {
		return err
	}
	err = p.commit(ctx, c)
	committed = err == nil
	return err
}

func (p *Pool) commit(ctx context.Context, c *sql.Conn) error {
	if p.dialect.Name() != dialect.Postgres {
		return p.end(ctx, c, `COMMIT`)
	}
	var pgx pgxConn
	_ = c.Raw(func(raw any) error { pgx = pgxConnOf(raw); return nil }) // if c is closed, COMMIT fails too
	return pgx.commitWithin(ctx, func(ctx context.Context) error {
		if ctx == ended { // database/sql knows nothing of this transaction
			return nil
		}
		return p.end(ctx, c, `COMMIT`)
	})
}

const beginOnPostgres = `BEGIN ISOLATION LEVEL READ COMMITTED`

func (p *Pool) begin(ctx context.Context, c *sql.Conn) error {
	var texts []string
	switch p.dialect.Name() {
	case dialect.SQLite:
		texts = []string{`BEGIN IMMEDIATE`}
	case dialect.Postgres:
		texts = []string{beginOnPostgres + `; ` + p.idleText(p.Idle())}
	case dialect.MySQL:
		texts = []string{p.idleText(p.Idle()), `SET TRANSACTION ISOLATION LEVEL READ COMMITTED`, `START TRANSACTION`}
		if p.hasBlocks(ctx, c) {
			texts = []string{block(texts...)}
		}
	}
	for _, text := range texts {
		if _, err := c.ExecContext(ctx, text); err != nil {
			return err
		}
	}
	return nil
}

// end runs COMMIT or ROLLBACK, and restores the session.
func (p *Pool) end(ctx context.Context, c *sql.Conn, text string) error {
	restore := p.dialect.Name() == dialect.MySQL
	if restore && p.hasBlocks(ctx, c) {
		text, restore = block(text, RestoreOnMySQL), false
	}
	if _, err := c.ExecContext(ctx, text); err != nil || !restore {
		return err
	}
	if _, err := c.ExecContext(ctx, RestoreOnMySQL); err != nil {
		Discard(c) // the transaction has ended as the caller wanted
	}
	return nil
}

// hasBlocks reports whether the server runs a block of statements in one round trip, as MariaDB does.
func (p *Pool) hasBlocks(ctx context.Context, c dialect.Execer) bool {
	if known := p.blocks.Load(); known != nil {
		return *known
	}
	_, err := c.ExecContext(ctx, block(`DECLARE n INT`))
	if ctx.Err() == nil && dialect.TroubleOf(err) == dialect.NoTrouble {
		p.blocks.Store(new(err == nil))
	}
	return err == nil
}

func block(texts ...string) string { return `BEGIN NOT ATOMIC ` + strings.Join(texts, `; `) + `; END` }
