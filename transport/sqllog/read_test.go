package sqllog_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqllog"
)

// readCounter counts the queries for messages.
type readCounter struct{ atomic.Int64 }

func (c *readCounter) TraceQueryStart(ctx context.Context, _ *pgx.Conn, q pgx.TraceQueryStartData) context.Context {
	if strings.Contains(q.SQL, "b.message_uuid") {
		c.Add(1)
	}
	return ctx
}

func (*readCounter) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

// One key has a backlog, and there are more partitions than one query reads.
func TestPartitionsShareAQueryAndKeepTheirOrder(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		const partitions, keys, backlog = 20, 200, 250
		db, reads := d.Migrated(t, dialect.SetLog), new(readCounter)
		if d.Name == dialect.Postgres {
			cfg, err := pgx.ParseConfig(d.DSN)
			check(t, err)
			cfg.Tracer = reads
			db = stdlib.OpenDB(*cfg)
			t.Cleanup(func() { check(t, db.Close()) })
		}
		tr := openQuiet(t, db, sqllog.WithPartitions(partitions))
		var msgs []*message.Message
		for k := range keys {
			msgs = append(msgs, newMessage(fmt.Sprint("k", k), "0"))
		}
		for n := range backlog {
			msgs = append(msgs, newMessage("hot", strconv.Itoa(n)))
		}
		check(t, tr.Publisher().Publish("orders", msgs...))
		out, seen := subscribe(t, tr, "orders", "billing"), make(map[string]int)
		for range msgs {
			msg := next(t, out)
			key := transport.Key(msg)
			if d, _ := transport.FromContext(msg.Context()); d.Published.IsZero() {
				t.Fatalf("key %s: the delivery does not say when its message was published", key)
			}
			if msg.UUID != strconv.Itoa(seen[key]) {
				t.Fatalf("key %s: message %s, want %d", key, msg.UUID, seen[key])
			}
			seen[key]++
			msg.Ack()
		}
		if n := reads.Load(); n > partitions/2 {
			t.Errorf("%d queries for %d partitions, want 3, or a few more after a notification", n, partitions)
		}
	})
}

// compiledReads is a connector for SQLite that counts how often the query for messages is compiled.
type compiledReads struct {
	driver.Connector

	count atomic.Int64
}

func (c *compiledReads) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := c.Connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	return compilingConn{conn, &c.count}, nil
}

// compilingConn has no QueryContext, so database/sql prepares each query.
type compilingConn struct {
	driver.Conn

	count *atomic.Int64
}

func (c compilingConn) Prepare(text string) (driver.Stmt, error) {
	if strings.Contains(text, "b.message_uuid") {
		c.count.Add(1)
	}
	return c.Conn.Prepare(text)
}

func TestOnSQLitePartitionsShareACompiledQuery(t *testing.T) {
	t.Parallel()
	const partitions, keys = 16, 100
	d := dialecttest.SQLite(t)
	reads := &compiledReads{Connector: dialecttest.Hooks{}.Connector(d.Migrated(t, dialect.SetLog).Driver(), d.DSN)}
	db := sql.OpenDB(reads)
	t.Cleanup(func() { check(t, db.Close()) })
	tr := openQuiet(t, db, sqllog.WithPartitions(partitions))
	var msgs []*message.Message
	for k := range keys {
		msgs = append(msgs, newMessage(fmt.Sprint("k", k), "0"))
	}
	check(t, tr.Publisher().Publish("orders", msgs...))
	out := subscribe(t, tr, "orders", "billing")
	for range msgs {
		next(t, out).Ack()
	}
	if n := reads.count.Load(); n < 1 || n > partitions/4 {
		t.Errorf("the query was compiled %d times for %d partitions, want once, or again after a poll", n, partitions)
	}
}
