package config_test

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/configtest"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/sqllog"
)

// urlOf returns the URL of a database server for the file.
func urlOf(t *testing.T, d dialecttest.Database) *url.URL {
	t.Helper()
	if d.Name == dialect.Postgres {
		u, err := url.Parse(d.DSN)
		noError(t, err)
		return u
	}
	cfg, err := mysql.ParseDSN(d.DSN)
	noError(t, err)
	return &url.URL{Scheme: "mysql", User: url.UserPassword(cfg.User, cfg.Passwd), Host: cfg.Addr, Path: "/" + cfg.DBName}
}

// failedStart returns the error of Open. The text of the file begins in line 3.
func failedStart(t *testing.T, database fmt.Stringer, text string) error {
	t.Helper()
	c, err := config.Parse("seambus.yaml", []byte("version: 1\ndatabases: {main: {url: \"${env:DB}\"}}\n"+text),
		config.WithEnvironment([]string{"DB=" + database.String()}), config.WithDrivers(memory.Driver, sqllog.Driver))
	if err != nil {
		return err
	}
	s, err := config.Open(t.Context(), c)
	if err == nil {
		t.Fatal("Open has succeeded; Close:", s.Close())
	}
	return err
}

// wantText compares the whole text. In want, … stands for a few words that depend on the server.
func wantText(t *testing.T, err error, want string) {
	t.Helper()
	if !regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(want), "…", `[^\n]{1,110}`) + "$").MatchString(err.Error()) {
		t.Errorf("got  %v\nwant %s", err, want)
	}
}

const (
	anOutbox = "outboxes: {default: {}}\ntransport: memory"
	migrate  = "run `seambus migrate up --config seambus.yaml`"
)

func TestErrorsAboutTablesSayEachThingOnce(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	const older = "DELETE FROM seambus_migrations WHERE version > 1"
	for name, tc := range map[string]struct {
		change, file, want string // with a change, the tables of the outbox exist
		is                 error
	}{
		"outbox": {"", anOutbox, "config: seambus.yaml:3: outboxes.default: tables are missing: " + migrate, dbschema.ErrSchema},
		"sql":    {"", "transport: sql://main", "config: seambus.yaml:3: transport: tables are missing: " + migrate, dbschema.ErrSchema},
		"three parts": {
			"", "outboxes: {a: {}, b: {prefix: b_}}\ninbox: {}\ntransport: memory",
			"config: seambus.yaml:3: outboxes.a, outboxes.b, inbox: tables are missing: " + migrate, dbschema.ErrSchema,
		},
		"older and missing": {
			older, anOutbox + "\ninbox: {}",
			"config: 2 problems\n  seambus.yaml:3: outboxes.default: tables are at version 1, want …\n" +
				"  seambus.yaml:5: inbox: tables are missing: " + migrate, dbschema.ErrSchema,
		},
		"newer": {
			"INSERT INTO seambus_migrations (set_name, version, name) VALUES ('outbox', 99, '099" + dbschema.Breaking + "')", anOutbox,
			"config: seambus.yaml:3: outboxes.default: step 099" + dbschema.Breaking + " is unknown: a later release has changed the tables: update this program",
			dbschema.ErrNewer,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
				d = d.Apart(t)
				if tc.change != "" {
					_, err := d.Migrated(t, dialect.SetOutbox).ExecContext(t.Context(), tc.change)
					noError(t, err)
				}
				err := failedStart(t, urlOf(t, d), tc.file)
				wantText(t, err, tc.want)
				if !errors.Is(err, tc.is) || tc.change == "" && !fromDriver(err) || strings.Count(err.Error(), migrate) > 1 {
					t.Errorf("%v has lost a cause, or repeats the remedy", err)
				}
			})
		})
	}
}

func fromDriver(err error) bool {
	return errors.As(err, new(*pgconn.PgError)) || errors.As(err, new(*mysql.MySQLError))
}

func TestErrorsAboutTheUserSayEachThingOnce(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		d.Migrated(t, dialect.SetOutbox)
		limited := urlOf(t, d.Limited(t, "SELECT ON seambus_outbox"))
		denied := map[dialect.Name]string{
			dialect.Postgres: "ERROR: permission denied for table seambus_migrations (SQLSTATE 42501)",
			dialect.MySQL:    "Error 1142 (42000): SELECT command denied to user …",
		}
		wantText(t, failedStart(t, limited, anOutbox),
			"config: seambus.yaml:3: outboxes.default: "+denied[d.Name]+": grant the permissions that `seambus check` prints")

		limited.User = url.UserPassword("limited_"+d.Schema()[len(d.Schema())-12:], "mistyped") // on PostgreSQL it may not log in
		refused := map[dialect.Name]string{dialect.Postgres: "FATAL: … (SQLSTATE 28…)", dialect.MySQL: "Error 1045 (28000): Access denied for user …"}
		err := failedStart(t, limited, anOutbox)
		wantText(t, err, "config: seambus.yaml:2: databases.main.url: … refuses the login: "+refused[d.Name]+": check the user, its password and its privileges")
		if !fromDriver(err) {
			t.Errorf("%v has lost the driver's error", err)
		}
	})
}

func TestServerThatSendsAnErrorIsNotSaidToBeSilent(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		u := urlOf(t, d)
		u.RawQuery += "&serverVersion=16"
		wantText(t, failedStart(t, u, anOutbox), "config: seambus.yaml:2: databases.main.url: … answers with an error: …serverVersion…")
	})
}

func TestErrorsWithoutAServerSayEachThingOnce(t *testing.T) {
	t.Parallel()
	for _, scheme := range []string{"postgres", "mysql"} {
		down := &url.URL{Scheme: scheme, User: url.User("app"), Host: configtest.RefusingAddress(t), Path: "/shop"}
		err := failedStart(t, down, anOutbox+"\ninbox: {}")
		wantText(t, err, "config: seambus.yaml:2: databases.main.url: … does not answer: connection refused: check the address, and that the server is running")
		if !errors.As(err, new(*net.OpError)) {
			t.Errorf("%v has lost the network's error", err)
		}
	}
	c, err := config.Parse("seambus.yaml", []byte("version: 1\ntransport: memory"), config.WithEnvironment(nil))
	noError(t, err)
	_, err = config.Open(t.Context(), c)
	wantText(t, err, "config: seambus.yaml:2: transport.memory: has no driver in this program: "+
		`import "github.com/seambus/seambus/transport/memory", and pass memory.Driver to config.WithDrivers`)
}

func TestErrorOfAMissingDriverNamesItsImport(t *testing.T) {
	t.Parallel()
	for address, want := range map[string]string{
		"kafka://localhost:9092": `import "github.com/seambus/seambus/transport/kafka", and pass kafka.Driver to config.WithDrivers`,
		"amqps://localhost":      `/transport/rabbitmq", and pass rabbitmq.Driver`,
		"sql":                    `/transport/sqllog", and pass sqllog.Driver`,
		"redis://localhost":      "pass its driver to config.WithDrivers",
	} {
		_, err := config.Parse("seambus.yaml", []byte("version: 1\ntransport: "+address), config.WithEnvironment(nil), config.WithDrivers(memory.Driver))
		configtest.WantAll(t, fmt.Sprint(err), want)
	}
}
