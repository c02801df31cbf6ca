package pgxdb_test

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/config/pgxdb"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport/memory"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, databases string, opts ...config.Option) (*config.Stack, error) {
	t.Helper()
	cfg, err := config.Parse("seambus.yaml", []byte("version: 1\ntransport: memory\ndatabases: {"+databases+"}\n"), append(opts, config.WithEnvironment(nil))...)
	must(t, err)
	stack, err := config.Open(t.Context(), cfg, memory.Driver)
	if err == nil {
		t.Cleanup(func() { stack.Close() })
	}
	return stack, err
}

func TestServiceAndStackShareOnePoolThatTheStackCloses(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	stack, err := open(t, fmt.Sprintf("main: {url: %q, max_open: 3}, file: {url: %q}", dialecttest.Postgres(t).DSN, "sqlite://"+filepath.Join(t.TempDir(), "x.db")),
		pgxdb.WithPools(nil, func(c *pgxpool.Config) { c.ConnConfig.RuntimeParams["work_mem"] = "77kB" }))
	must(t, err)
	db := stack.DB("main")
	pool := pgxdb.Pool(db)
	if pool == nil || pgxdb.Pool(stack.DB("file")) != nil || pgxdb.Pool(nil) != nil {
		t.Fatal("only the database on PostgreSQL must have a pool")
	}
	conn, err := db.Conn(t.Context())
	must(t, err)
	var memory string
	must(t, conn.QueryRowContext(t.Context(), `SHOW work_mem`).Scan(&memory))
	if s := pool.Stat(); s.MaxConns() != 3 || s.AcquiredConns() != 1 || memory != "77kB" {
		t.Errorf("%d of %d connections are in use, with work_mem %s", s.AcquiredConns(), s.MaxConns(), memory)
	}
	if pool.Config().PingTimeout == 0 {
		t.Error("a silent idle connection would block Acquire")
	}
	must(t, conn.Close())
	for range 3 {
		must(t, db.Ping())
	}
	if n := pool.Stat().NewConnsCount(); n != 1 {
		t.Errorf("the pool has opened %d connections, want 1", n)
	}

	forgotten, err := pool.Acquire(t.Context())
	must(t, err)
	defer forgotten.Release()
	must(t, stack.Close()) // it does not wait for that connection
	if pgxdb.Pool(db) != nil {
		t.Error("the closed database still has its pool")
	}
}

func TestNewConnectionsReadARotatedPassword(t *testing.T) {
	t.Parallel()
	u, err := url.Parse(dialecttest.Postgres(t).DSN)
	must(t, err)
	server, err := pgx.ParseConfig(u.String())
	must(t, err)
	file := filepath.Join(t.TempDir(), "password")
	must(t, os.WriteFile(file, []byte("first\n"), 0o600))
	var used sync.Map
	stack, err := open(t, fmt.Sprintf(`main: {url: "postgres://%s:${file:%s}@%s%s"}`, u.User.Username(), file, u.Host, u.RequestURI()),
		pgxdb.WithPools(func(c *pgxpool.Config) {
			c.BeforeConnect = func(_ context.Context, c *pgx.ConnConfig) error {
				used.Store(c.Password, c.ConnectTimeout > 0)
				c.Password = server.Password // the server may check it
				return nil
			}
		}))
	must(t, err)
	must(t, os.WriteFile(file, []byte("second\n"), 0o600))
	pool := pgxdb.Pool(stack.DB("main"))
	pool.Reset()
	must(t, pool.Ping(t.Context()))
	for _, password := range []string{"first", "second"} {
		if limited, _ := used.Load(password); limited != true {
			t.Errorf("no connection with a timeout has used the %s password", password)
		}
	}
}

func TestErrorsOfAPoolNameTheKeyAndHideThePassword(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "password")
	must(t, os.WriteFile(file, []byte("very-secret"), 0o600))
	for query, want := range map[string]string{"": "does not answer", "&connect_timeout=soon": "cannot be opened"} {
		// The host is a directory without a socket.
		_, err := open(t, fmt.Sprintf(`main: {url: "postgres://shop:${file:%s}@/shop?host=%s%s"}`, file, t.TempDir(), query), pgxdb.WithPools())
		if text := fmt.Sprint(err); !strings.Contains(text, "databases.main.url") || !strings.Contains(text, want) || strings.Contains(text, "very-secret") {
			t.Errorf("got %q, want the key and %q", text, want)
		}
	}
}
