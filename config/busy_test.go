package config_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/health"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/config/pgxdb"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/configtest"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

const busyService = "version: 1\ntransport: memory\noutboxes: {default: {migrate: true}}\ninbox: {migrate: true}\n"

func TestAFullPoolIsReadyUntilItsDatabaseIsGone(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	for name, pools := range map[string]config.Option{"database/sql": config.WithDrivers(), "pgxpool": pgxdb.WithPools()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d, proxy := dialecttest.Behind(t, dialecttest.Postgres(t))
			s := configtest.Open(t, fmt.Sprintf("%sdatabases: {main: {url: %q, max_open: 4}}\n", busyService, d.DSN), pools)
			bus.Handle(s.Bus(), event.NewTopic("orders", revised{}), "billing", func(context.Context, revised) error { return nil })
			runUntilCleanup(t, s)
			<-s.Bus().Ready()
			for range 4 {
				held, err := s.DB("main").Conn(t.Context())
				noError(t, err)
				defer held.Close()
			}
			blocks := func() bool {
				ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
				defer cancel()
				found := s.Bus().Health(ctx)
				configtest.WantAll(t, fmt.Sprint(found), "outbox default the pool is full")
				if strings.Count(fmt.Sprint(found), "the pool is full") != 1 {
					t.Errorf("want one problem for the pool, got %v", found)
				}
				return slices.ContainsFunc(found, func(p bus.Problem) bool { return p.Blocks })
			}
			if blocks() {
				t.Error("a full pool makes the process unready")
			}
			proxy.Cut()
			await.That(t, "the process is unready", blocks)
			proxy.Restore()
			await.That(t, "the process is ready, with the same full pool", func() bool { return !blocks() })
		})
	}
}

// A process without CPU time misses the deadline of a check, although its pool has room.
func TestLateCheckIsReadyUntilItsDatabaseIsGone(t *testing.T) {
	t.Parallel()
	for name, pools := range map[string]config.Option{"database/sql": config.WithDrivers(), "pgxpool": pgxdb.WithPools()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d, proxy := dialecttest.Behind(t, dialecttest.Postgres(t))
			s := configtest.Open(t, fmt.Sprintf("%sdatabases: {main: {url: %q}}\n", busyService, d.DSN), pools)
			bus.Handle(s.Bus(), event.NewTopic("orders", revised{}), "billing", func(context.Context, revised) error { return nil })
			late, cancel := context.WithTimeout(t.Context(), 0)
			defer cancel()
			blocks := func() bool {
				found := slices.DeleteFunc(s.Bus().Health(late), func(p bus.Problem) bool {
					return p.Part != "outbox default" && p.Part != "inbox"
				})
				if len(found) != 1 {
					t.Fatalf("want one problem for the database, got %v", found)
				}
				return found[0].Blocks
			}
			if blocks() {
				t.Fatal("a late check makes the process unready")
			}
			for range 2 {
				proxy.Cut()
				await.That(t, "the process is unready", blocks)
				proxy.Restore()
				await.That(t, "the process is ready, although its checks are still late", func() bool { return !blocks() })
			}
		})
	}
}

func TestDatabaseThatIsDownIsOneProblem(t *testing.T) {
	t.Parallel()
	d, proxy := dialecttest.Behind(t, dialecttest.Postgres(t))
	onSQL := strings.Replace(busyService, "memory", "sql://main?migrate=true", 1)
	s := configtest.Open(t, fmt.Sprintf("%sdatabases: {main: {url: %q}}\n", onSQL, d.DSN))
	bus.Handle(s.Bus(), event.NewTopic("orders", revised{}), "billing", func(context.Context, revised) error { return nil })
	proxy.Cut()
	defer proxy.Restore()
	found := s.Bus().Health(t.Context())[1:] // the first says that the bus does not run
	if len(found) != 1 || found[0].Part != "outbox default" || !found[0].Blocks {
		t.Errorf("want one problem that blocks, got %v", found)
	}
}

func TestStartLogsHowManyHandlersCanRunAndNoWarning(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	for url, want := range map[string]string{
		dialecttest.Postgres(t).DSN:         "[orders/billing x5 orders/search x2]", // of 8, two are spare and one is for the other group
		"sqlite://" + t.TempDir() + "/x.db": "[orders/billing x1 orders/search x1]",
	} {
		var out await.Buffer
		log := slog.New(slog.NewTextHandler(&out, nil))
		// Without an outbox, because its relay takes a connection to listen while the bus starts.
		const service = "version: 1\ntransport: memory\ninbox: {migrate: true}\ndatabases: {main: {url: %q, max_open: 8}}\n"
		s := configtest.Open(t, fmt.Sprintf(service, url), config.WithLogger(log))
		topic, handle := event.NewTopic("orders", revised{}), func(context.Context, revised) error { return nil }
		bus.Handle(s.Bus(), topic, "billing", handle)
		bus.Handle(s.Bus(), topic, "search", handle, bus.WithConcurrency(2))
		early := httptest.NewRecorder()
		health.Public(s.Bus(), log).ServeHTTP(early, httptest.NewRequest(http.MethodGet, health.ReadyPath, nil))
		if early.Code != http.StatusServiceUnavailable || strings.Contains(out.String(), "part=bus") {
			t.Errorf("a probe before the start gets %d, and logs %s", early.Code, out.String())
		}
		runUntilCleanup(t, s)
		<-s.Bus().Ready()
		configtest.WantAll(t, out.String(), want)
	}
}

func TestCheckWarnsIfTheServerEndsTransactionsBeforeAHandlersTimeout(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		setting, value := "idle_in_transaction_session_timeout", "60s"
		if d.Name == dialect.MySQL {
			setting, value = "wait_timeout", "60"
		}
		d.DSN += "&" + setting + "=" + value
		for more, want := range map[string]string{
			"":                        "",
			"defaults: {timeout: 2m}": "defaults.timeout",
			"subscriptions: {orders/billing: {timeout: 2m}}": "subscriptions.orders/billing.timeout",
		} {
			_, warnings, err := examineOn(t, d, "transport: memory\ninbox: {migrate: true}\n"+more)
			noError(t, err)
			if want != "" {
				configtest.WantAll(t, fmt.Sprint(warnings), setting+" is 1m, and a handler may run for 2m", "or lower "+want)
			} else if warnings != nil {
				t.Errorf("with the default timeout: %v", warnings)
			}
		}
	})
}

func TestProcessWithAFullPoolStillReportsToTheStatus(t *testing.T) {
	testlevel.All(t) // a process reports every 20 seconds
	t.Parallel()
	for name, pools := range map[string]config.Option{"database/sql": nil, "pgx": pgxdb.WithPools()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := dialecttest.Postgres(t)
			admin := d.Migrated(t, dialect.SetInbox)
			s := configtest.Open(t, fmt.Sprintf("version: 1\nservice: shop\ntransport: memory\ninbox: {}\ndatabases: {main: {url: %q, max_open: 2, hints: false}}", d.DSN), pools)
			bus.Handle(s.Bus(), configtest.Orders(), "billing", func(context.Context, configtest.Placed) error { return nil })
			go func() { _ = s.Run(t.Context()) }()
			version := func() (xmin string) {
				noError(t, admin.QueryRow(`SELECT coalesce(max(xmin::text), '') FROM seambus_rates`).Scan(&xmin))
				return xmin
			}
			await.That(t, "the process has reported", func() bool { return version() != "" })
			for range 2 {
				c, err := s.DB("main").Conn(t.Context())
				noError(t, err)
				defer c.Close()
			}
			before := version()
			await.That(t, "the process reports again", func() bool { return version() != before })
		})
	}
}
