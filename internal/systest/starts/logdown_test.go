package starts_test

import (
	"fmt"
	"net/url"
	"testing"

	"github.com/go-sql-driver/mysql"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/configtest"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func urlOf(t *testing.T, d dialecttest.Database) string {
	t.Helper()
	if d.Name == dialect.Postgres {
		return d.DSN
	}
	dsn, err := mysql.ParseDSN(d.DSN)
	must(t, err)
	return "mysql://" + url.UserPassword(dsn.User, dsn.Passwd).String() + "@" + dsn.Addr + "/" + dsn.DBName
}

func TestServiceStartsWhileTheDatabaseOfItsTransportIsDown(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		d.Migrated(t, dialect.SetLog)
		behind, proxy := dialecttest.Behind(t, d)
		shop := newShop(t, sqlLink)
		shop.log = urlOf(t, behind)
		for _, dish := range []string{"soup", "pasta"} {
			proxy.Cut()
			p := shop.launch("", "kitchen")
			p.record(dish)
			p.awaitProblem("transport sql", "does not answer")
			proxy.Restore()
			must(t, p.started())
			shop.await("kitchen", dish)
			p.stop()
			must(t, p.err)
		}
		shop.want("kitchen", "soup", "pasta")
	})
}

func TestLogWithoutTablesEndsTheServiceWhenItAnswers(t *testing.T) {
	t.Parallel()
	behind, proxy := dialecttest.Behind(t, dialecttest.Postgres(t))
	shop := newShop(t, sqlLink)
	shop.log = behind.DSN
	proxy.Cut()
	p := shop.launch("")
	proxy.Restore()
	await.Receive(t, "the end of Run", p.ended)
	configtest.WantAll(t, fmt.Sprint(p.err), "transport sql", "tables")
}

func TestStartStillNeedsADatabaseThatIsMoreThanALateBroker(t *testing.T) {
	t.Parallel()
	for name, lines := range map[string]string{
		"no outbox":          "inbox: {database: main}",
		"a required broker":  "outboxes: {default: {database: main}}\nrequire_broker: true",
		"the inbox is there": "outboxes: {default: {database: main}}\ninbox: {database: log}",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			text := fmt.Sprintf("version: 1\ntransport: sql://log\ndatabases: {log: {url: \"postgres://shop@%s/log\"}}\n%s", configtest.RefusingAddress(t), lines)
			cfg, err := configtest.Parse(t, text, config.WithDatabase("main", dialecttest.SQLite(t).Open(t)))
			must(t, err)
			_, err = config.Open(t.Context(), cfg)
			configtest.WantAll(t, fmt.Sprint(err), "databases.log.url", "does not answer")
		})
	}
}
