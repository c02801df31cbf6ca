package config_test

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/config/pgxdb"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/configtest"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox/pgxoutbox"
)

// hintTracer writes down the statements that send or receive hints.
type hintTracer struct{ await.Buffer }

func (h *hintTracer) TraceQueryStart(ctx context.Context, conn *pgx.Conn, q pgx.TraceQueryStartData) context.Context {
	if strings.Contains(q.SQL, "pg_notify") || strings.HasPrefix(q.SQL, "LISTEN") {
		_, _ = fmt.Fprintf(h, "%s %v; in a transaction: %v\n", q.SQL, q.Args, conn.PgConn().TxStatus() != 'I')
	}
	return ctx
}

func (*hintTracer) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

func TestHintsStayOutOfTransactionsAndOneKeyTurnsThemOff(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	for _, hints := range []bool{true, false} {
		t.Run(fmt.Sprint(hints), func(t *testing.T) {
			t.Parallel()
			d, traced := dialecttest.Postgres(t), new(hintTracer)
			text := fmt.Sprintf(`version: 1
service: shop
transport: {sql: {migrate: true}}
databases: {main: {url: %q, hints: %v}}
outboxes: {default: {migrate: true}}
inbox: {migrate: true}
`, d.DSN, hints)
			topic, watched := configtest.Orders(), make(chan struct{}, 10)
			var s *config.Stack
			for _, pool := range []config.Option{
				pgxdb.WithPools(func(c *pgxpool.Config) { c.ConnConfig.Tracer = traced }), config.WithDatabase("main", openTraced(t, d, traced)),
			} {
				s = configtest.Open(t, text, pool, config.WithListener(pgxoutbox.Listen))
				bus.Watch(s.Bus(), topic, func(context.Context, configtest.Placed) { watched <- struct{}{} })
				runUntilCleanup(t, s)
				await.Receive(t, "the bus is ready", s.Bus().Ready())
			}
			recordPlaced(t, s, topic, 1)
			await.Receive(t, "one process gets the event", watched)
			await.Receive(t, "the other process gets the event", watched)

			await.That(t, "the watchers get a hint", func() bool { return !hints || strings.Contains(traced.String(), "orders/shop-watch") })
			if got := traced.String(); !hints && got != "" || strings.Contains(got, "in a transaction: true") {
				t.Errorf("the processes have sent:\n%s", got)
			}
		})
	}
}

func TestProgramThatOnlyRecordsSendsItsHintBeforeItCloses(t *testing.T) {
	t.Parallel()
	d := dialecttest.Postgres(t)
	await.That(t, "Close waits for the hint", func() bool { // it gives up after a second
		traced := new(hintTracer)
		s := configtest.Open(t, fmt.Sprintf("%sdatabases: {main: {url: %q}}\n", outboxAndInbox, d.DSN),
			pgxdb.WithPools(func(c *pgxpool.Config) { c.ConnConfig.Tracer = traced }))
		s.Outbox("default").Committed()
		noError(t, s.Close())
		return traced.String() != ""
	})
}

func openTraced(t *testing.T, d dialecttest.Database, tracer pgx.QueryTracer) *sql.DB {
	t.Helper()
	settings, err := pgx.ParseConfig(d.DSN)
	noError(t, err)
	settings.Tracer = tracer
	db := stdlib.OpenDB(*settings)
	t.Cleanup(func() { noError(t, db.Close()) })
	return db
}
