package config_test

import (
	"context"
	"net/url"
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/db/pgxpipe"
	"github.com/seambus/seambus/internal/testkit/configtest"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestHandlersHaveTheConfiguredIsolationLevel(t *testing.T) {
	t.Parallel()
	db := dialecttest.Postgres(t).Migrated(t, dialect.SetInbox)
	for _, level := range []string{"read_committed", "repeatable_read", "serializable"} {
		s := configtest.Open(t, "version: 1\ntransport: memory\ninbox: {isolation: "+level+"}\n", config.WithDatabase("own", db))
		env, got := event.Envelope{ID: level}, ""
		err := s.Inbox().Batch(t.Context(), "stock", []*message.Message{env.Message()}, func(ctx context.Context, _ []*message.Message) error {
			return inbox.Tx(ctx).QueryRowContext(ctx, "SHOW transaction_isolation").Scan(&got)
		})
		if err != nil || got != strings.ReplaceAll(level, "_", " ") {
			t.Errorf("%s: got %q, %v", level, got, err)
		}
	}
}

func TestMySQLIsOpenedWithTheDriverThatSavesRoundTrips(t *testing.T) {
	t.Parallel()
	server, err := mysql.ParseDSN(dialecttest.MySQL(t).DSN)
	if err != nil {
		t.Fatal(err)
	}
	link := url.URL{Scheme: "mysql", User: url.UserPassword(server.User, server.Passwd), Host: server.Addr, Path: server.DBName}
	conn, err := configtest.Open(t, "version: 1\ntransport: memory\ndatabases: {main: {url: '"+link.String()+"'}}\n").DB("main").Conn(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.Raw(func(raw any) error {
		if _, ok := raw.(interface{ AdoptNextTx() }); !ok {
			t.Errorf("the connection is a %T", raw)
		}
		return nil
	})
}

func TestPostgresDefersStatementsAndStillYieldsPgxsConnection(t *testing.T) {
	t.Parallel()
	file := "version: 1\ntransport: memory\ndatabases: {main: {url: '" + dialecttest.Postgres(t).DSN + "'}}\n"
	conn, err := configtest.Open(t, file).DB("main").Conn(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.Raw(func(raw any) error {
		if c, ok := raw.(*stdlib.Conn); !ok || !pgxpipe.Enabled(c.Conn()) {
			t.Errorf("the connection is a %T, or defers no statements", raw)
		}
		return nil
	})
}
