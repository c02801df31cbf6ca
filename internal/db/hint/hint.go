// Package hint tells other processes that rows were committed, so that they need not wait for their
// next poll. Relays, the transport sql, watchers and replays use it. A hint is a notification of PostgreSQL.
//
//  1. A hint can fail, wait or be lost, and only the delay suffers: each receiver also polls. A hint is
//     never part of a transaction that does work, because PostgreSQL commits the transactions with a
//     notification one at a time. A pool has at most one statement with hints under way.
//  2. Work comes first. Listener and sender give their connections up if the pool stays full. The server
//     ends the session of a listener whose process is frozen.
//  3. A hint names its tables and their parts, so that only the owners of these parts read.
//
// The files, in reading order:
//
//	hint.go        a channel, and what the channels of a pool share
//	payload.go     a hint as text
//	send.go        collects hints, and sends them
//	listen.go      decides when a pool listens, and passes hints on
//	connection.go  the statements of a listening connection
//	room.go        decides whether a pool can spare a connection
package hint

import (
	"context"
	"crypto/rand"
	"database/sql"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// Hint says where to read.
type Hint struct {
	Subject string // such as a topic; empty means all
	Parts   Parts
}

// Parts is a set of ranges or partitions that have new rows. Join two sets with |.
type Parts uint64

const (
	// Anything includes changes other than new rows, such as a lease that was given up.
	Anything = ^Parts(0)
	// AllParts says that each part may have new rows.
	AllParts = Anything >> 1
)

// Part returns the set with the part n. Parts from 63 on share their bit with a lower one.
func Part(n int) Parts { return 1 << (n % 63) }

// everything is what a receiver gets if it may have missed hints.
var everything = Hint{Parts: Anything}

// Channel sends and receives the hints about one set of tables. It does not receive its own hints. A nil
// Channel does nothing. Channel is safe for concurrent use.
type Channel struct {
	name     string // of the first table, and of PostgreSQL's channel
	schema   string // its number; empty if it is unknown
	id       string
	db       *sql.DB
	dialect  dialect.Dialect
	patience time.Duration
	log      func() *slog.Logger
	sender   *sender

	listening atomic.Bool
}

// schemaOf returns a number for the schema of a table. Unlike an OID, it stays the same after a restore.
const schemaOf = `SELECT to_hex(hashtext(CAST(n.nspname AS text))) FROM pg_catalog.pg_class c
JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace WHERE c.oid = to_regclass($1)`

// Open returns the channel of a table that exists. It returns nil except on PostgreSQL, and after
// [TurnOff]. patience is how long the server may take to answer.
func Open(ctx context.Context, db *sql.DB, table string, patience time.Duration, log func() *slog.Logger) *Channel {
	d, err := dialect.For(db)
	if err != nil || d.Name() != dialect.Postgres || hubOf(db).off.Load() {
		return nil
	}
	c := &Channel{name: table, id: rand.Text()[:10], db: db, dialect: d, patience: patience, log: log, sender: &hubOf(db).sender}
	// After an error the channel exchanges hints with all schemas, which costs only reads.
	_ = c.pool(db).Do(ctx, func(ctx context.Context) error { return db.QueryRowContext(ctx, schemaOf, table).Scan(&c.schema) })
	return c
}

func (c *Channel) pool(db *sql.DB) *dbpool.Pool { return dbpool.NewPool(db, c.dialect, c.patience) }

// TurnOff makes later calls of [Open] return nil for the pool of db.
func TurnOff(db *sql.DB) { hubOf(db).off.Store(true) }

// hub is what the channels of one pool share. While they neither send nor listen, it does not refer to
// the pool.
type hub struct {
	off      atomic.Bool
	sender   sender
	listener listener
}

func hubOf(db *sql.DB) *hub { return dbpool.Shared[hub](dbpool.Of(db).Connections()) }

// seriesGap is the time without a failure after which a series of failures is over.
const seriesGap = time.Minute

// series follows failures, so that only the first of a series is logged. One success does not end a
// series, because a busy server lets some statements pass.
type series struct {
	latest time.Time // of the failures
	worked bool      // since then
}

// fail notes a failure, and reports whether it begins a series.
func (s *series) fail() (first bool) {
	first = s.latest.IsZero() || s.worked && time.Since(s.latest) > seriesGap
	*s = series{latest: time.Now()}
	return first
}

// sleep waits for d. It returns false if ctx has ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
