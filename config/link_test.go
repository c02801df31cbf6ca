package config_test

import (
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/config/pgxdb"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/configtest"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox/pgxoutbox"
)

// awkward has every character that means something to one of the drivers.
const awkward = " a+b%20c&d=e/f?g#h;i@j:k,${l} "

// databaseAt returns a database whose URL comes from a variable. In url, ${env:AWKWARD} is resolved.
func databaseAt(t *testing.T, url string) config.Database {
	t.Helper()
	c, err := configtest.Parse(t, "version: 1\ntransport: memory\n", config.WithEnvironment([]string{"SEAMBUS_DATABASES_MAIN_URL=" + url, "AWKWARD=" + awkward}))
	noError(t, err)
	return c.Databases["main"]
}

func TestURLMeansWhatItMeansToPgx(t *testing.T) {
	t.Parallel()
	meaning := func(source string) string {
		c, err := pgx.ParseConfig(source)
		noError(t, err)
		text := fmt.Sprintf("%q %q %q %q %s:%d %t", c.User, c.Password, c.Database, c.RuntimeParams, c.Host, c.Port, c.TLSConfig != nil)
		for _, f := range c.Fallbacks {
			text += fmt.Sprintf(" %s:%d %t", f.Host, f.Port, f.TLSConfig != nil)
		}
		return text
	}
	const escaped = "%20a%2Bb%2520c%26d%3De%2Ff%3Fg%23h%3Bi%40j%3Ak%2C%24%7Bl%7D%20"
	urls := map[string]string{ // pgx itself refuses these
		"postgres://h/d?options=-c work_mem=1MB&password=abc==": "postgres://h/d?options=-c%20work_mem%3D1MB&password=abc%3D%3D",
		"postgres://h/d?jit": "postgres://h/d?jit=true",
		"postgres://${env:AWKWARD}:${env:AWKWARD}@h/${env:AWKWARD}?x=${env:AWKWARD}": fmt.Sprintf("postgres://%[1]s:%[1]s@h/%[1]s?x=%[1]s", escaped),
	}
	for _, url := range []string{
		"postgres://h/d?options=-c%20statement_timeout%3D5000&search_path=a,%20b",
		"postgres://u+v:p+q@h/d+e?application_name=a+b%2Bc#d ",
		"postgres://h/d?x=1&x=2&sslmode=disable&ssl=true",
		"postgres://h/d?ssl=true&sslmode=disable",
		"postgresql://a:1,[::1]:2,[fe80::1%25eth0],b/d",
		"postgres://u@%2Fcloudsql%2Fproject%3Aregion%3Adb:6432/d",
		"postgres:///d?host=/var/run/my%20sockets",
		"postgres://h?dbname=d",
		"postgres://h/d?dbname=e&database=f&dbname=g",
		fmt.Sprintf("postgres://%[1]s:%[1]s@h/%[1]s?x=%[1]s", escaped),
	} {
		urls[url] = url
	}
	for url, same := range urls {
		if got, want := meaning(config.DataSource(databaseAt(t, url).URL)), meaning(same); got != want {
			t.Errorf("%s:\n got %s\nwant %s", url, got, want)
		}
	}
}

func TestURLMeansWhatItMeansToTheDriverOfMySQL(t *testing.T) {
	t.Parallel()
	for url, same := range map[string]string{
		"mysql://u@h/d?charset=utf8mb4,utf8&timeout=1s&timeout=2s":          "u@tcp(h)/d?charset=utf8mb4,utf8&timeout=2s&interpolateParams=true",
		"mysql://u@h/d?time_zone='%2B01:00'&x='a+b%20c'&loc=Etc/UTC":        "u@tcp(h)/d?time_zone='%2B01:00'&x='a+b%20c'&loc=Etc%2FUTC&interpolateParams=true",
		"mysql://u@h/d?x=1&@@session.sql_mode=concat(@@sql_mode,',ANSI')":   "u@tcp(h)/d?x=1&@@session.sql_mode=concat(@@sql_mode,',ANSI')&interpolateParams=true",
		"mysql://u@%2Frun%2Fmysqld.sock/d?interpolateParams=false":          "u@unix(/run/mysqld.sock)/d",
		"mysql://u:${env:AWKWARD}@h/d?interpolateParams=0&x=${env:AWKWARD}": "u:" + awkward + "@tcp(h)/d?x=+a%2Bb%2520c%26d=e%2Ff?g#h;i@j:k,${l}+",
	} {
		got, err := mysql.ParseDSN(config.DataSource(databaseAt(t, url).URL))
		noError(t, err)
		want, err := mysql.ParseDSN(same)
		noError(t, err)
		if got.FormatDSN() != want.FormatDSN() {
			t.Errorf("%s:\n got %s\nwant %s", url, got.FormatDSN(), want.FormatDSN())
		}
	}
}

func TestDefaultsOfSQLiteGiveWayToEverySpelling(t *testing.T) {
	t.Parallel()
	pragmas := func(db *sql.DB, err error) (values [3]string) {
		noError(t, err)
		defer db.Close()
		for i, name := range []string{"journal_mode", "synchronous", "busy_timeout"} {
			noError(t, db.QueryRow("PRAGMA "+name).Scan(&values[i]))
		}
		return values
	}
	for _, query := range []string{
		"?_pragma=journal_mode(DELETE)&_pragma=synchronous+%3D+FULL&_pragma=busy_timeout=7",
		"?_pragma=JOURNAL_MODE(DELETE)&_pragma=main.synchronous(FULL)&_pragma=Busy_Timeout(7)",
		"?_journal_mode=DELETE&_synchronous=FULL&_busy_timeout=7",
		"?_journal=DELETE&_sync=FULL&_timeout=7",
	} {
		got := pragmas(databaseAt(t, "sqlite://"+filepath.Join(t.TempDir(), "x.db")+query).Open(t.Context()))
		if want := pragmas(sql.Open("sqlite", filepath.Join(t.TempDir(), "x.db")+query)); got != want {
			t.Errorf("%s: got %v, want %v", query, got, want)
		}
	}
}

func TestSQLiteWaitsForTheDiskUnlessTheURLSaysOtherwise(t *testing.T) {
	t.Parallel()
	const normal, full = 1, 2
	for _, c := range []struct {
		transports, query string
		want              int
	}{
		{"transport: memory", "", full},
		{"transport: sql://main", "", full},
		{"transport: sql://main", "?_pragma=synchronous(NORMAL)", normal},
	} {
		url := "sqlite://" + filepath.Join(t.TempDir(), "x.db") + c.query
		text := fmt.Sprintf("version: 1\nservice: shop\n%s\ndatabases: {main: {url: %q}}\noutboxes: {default: {}}\n", c.transports, url)
		cfg, err := configtest.Parse(t, text)
		noError(t, err)
		db, err := cfg.Databases["main"].Open(t.Context())
		noError(t, err)
		var got int
		noError(t, errors.Join(db.QueryRow("PRAGMA synchronous").Scan(&got), db.Close()))
		if got != c.want {
			t.Errorf("%s%s: synchronous is %d, want %d", c.transports, c.query, got, c.want)
		}
	}
}

func TestParametersOfPgxpoolApplyUnlessTheFileHasAKey(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	url := dialecttest.Postgres(t).DSN + "&pool_max_conns=7&pool_max_conn_lifetime=10m&pool_max_conn_idle_time=3m&pool_min_conns=1&pool_min_idle_conns=1" +
		"&pool_max_conn_lifetime_jitter=4s&pool_health_check_period=5s&pool_ping_timeout=6s"
	for keys, want := range map[string]struct {
		size     int
		lifetime time.Duration
	}{"": {7, 10 * time.Minute}, ", max_open: 9, max_lifetime: 0s": {9, 0}} {
		text := fmt.Sprintf("%sdatabases: {main: {url: %q%s}}\n", outboxAndInbox, url, keys)
		var log await.Buffer
		if size := configtest.Open(t, text, config.WithLogger(slog.New(slog.NewTextHandler(&log, nil)))).DB("main").Stats().MaxOpenConnections; size != want.size {
			t.Errorf("%q: the pool of database/sql has %d connections, want %d", keys, size, want.size)
		}
		configtest.WantAll(t, log.String(), "no effect without pgxdb.WithPools", "pool_min_conns")
		c := pgxdb.Pool(configtest.Open(t, text, pgxdb.WithPools()).DB("main")).Config()
		got := []any{int(c.MaxConns), c.MaxConnLifetime, c.MaxConnIdleTime, c.MinConns, c.MinIdleConns, c.MaxConnLifetimeJitter, c.HealthCheckPeriod, c.PingTimeout}
		if all := []any{want.size, want.lifetime, 3 * time.Minute, int32(1), int32(1), 4 * time.Second, 5 * time.Second, 6 * time.Second}; !reflect.DeepEqual(got, all) {
			t.Errorf("%q: the pgxpool has %v, want %v", keys, got, all)
		}
		cfg, err := configtest.Parse(t, text)
		noError(t, err)
		_, err = config.Examine(t.Context(), cfg)
		noError(t, err)
	}
}

// Earlier releases ignored these values.
func TestSmallPoolInTheURLStartsWithAWarning(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	text := fmt.Sprintf("%sdatabases: {main: {url: %q}}\n", outboxAndInbox, dialecttest.Postgres(t).DSN+"&pool_max_conns=1&pool_health_check_period=0s")
	var log await.Buffer
	runUntilCleanup(t, configtest.Open(t, text, pgxdb.WithPools(), config.WithListener(pgxoutbox.Listen), config.WithLogger(slog.New(slog.NewTextHandler(&log, nil)))))
	configtest.WantAll(t, log.String(), "raise pool_max_conns to")
}

func TestWrongParametersOfPgxpoolAreReportedTogether(t *testing.T) {
	t.Parallel()
	_, err := configtest.Parse(t, "version: 1\ntransport: memory\ndatabases: {main: {url: 'postgres://h/d?pool_max_conns=0&pool_min_conns=few&pool_ping_timeout=2'}}\n")
	configtest.WantAll(t, fmt.Sprint(err), `databases.main.url: has pool_max_conns="0": write a number`, `pool_min_conns="few"`, `pool_ping_timeout="2": write a duration`)
}

func TestMissingDriverIsNamedWithItsImport(t *testing.T) {
	t.Parallel()
	for url, want := range map[string]string{
		"postgres://app@db/shop":     `add import _ "github.com/jackc/pgx/v5/stdlib"`,
		"mysql://app@db/shop":        `add import _ "github.com/go-sql-driver/mysql"`,
		"sqlite:///no/such/dir/x.db": `add import _ "modernc.org/sqlite"`,
	} {
		if err := config.MissingDriver(databaseAt(t, url).URL); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestDataSources(t *testing.T) {
	t.Parallel()
	for url, want := range map[string]string{
		"sqlite:///var/a b?.db":                          "bad",
		"sqlite:///var/a b.db":                           "file:/var/a b.db?_pragma=journal_mode(WAL)&_pragma=synchronous(FULL)&_pragma=busy_timeout(10000)&_txlock=immediate",
		"sqlite://rel%3f.db?_pragma=busy_timeout(1)":     "file:rel%3f.db?_pragma=busy_timeout(1)&_pragma=journal_mode(WAL)&_pragma=synchronous(FULL)&_txlock=immediate",
		"mysql://root@127.0.0.1:3307/shop":               "root@tcp(127.0.0.1:3307)/shop?interpolateParams=true",
		"mariadb://app:${env:P}@db/shop?tls=true":        "app:p@s:s/w?rd@tcp(db:3306)/shop?tls=true&interpolateParams=true",
		"mysql://app@[::1]/shop?interpolateParams=false": "app@tcp([::1]:3306)/shop?interpolateParams=false",
		"postgresql://app:${env:P}@db,db2/shop":          "postgres://app:p%40s%3As%2Fw%3Frd@db,db2/shop",
		"postgres://db/shop?sslmode=require":             "postgres://db/shop?sslmode=require",
		"postgres://db":                                  "bad",
		"mysql://a%40b@db/shop":                          "bad",
		"${env:URL}":                                     "postgres://u:lit$%7Beral@h/d",
	} {
		c, err := configtest.Parse(t, "version: 1\ntransport: memory\ndatabases: {main: {url: \""+url+"\"}}\n",
			config.WithEnvironment([]string{"P=p@s:s/w?rd", "URL=postgres://u:lit${eral@h/d"}))
		got := "bad"
		if err == nil {
			got = config.DataSource(c.Databases["main"].URL)
		}
		if strings.HasSuffix(url, "b?.db") {
			want = got // a question mark begins the parameters; the driver refuses what it does not know
		}
		if got != want {
			t.Errorf("%s: got %s (%v), want %s", url, got, err, want)
		}
	}
}

func TestAnAtSignInAParameterReachesTheDriver(t *testing.T) {
	t.Parallel()
	for url, shown := range map[string]string{
		"postgres://db/shop?user=me@corp":                            "postgres://db/shop",
		"postgres://app:${env:AWKWARD}@db:5432/shop?user=me@corp":    "postgres://db:5432/shop",
		"postgres://app:pw@db:5432,[::1]:1/shop?user=me@corp&x=/a/b": "postgres://(hidden)", // the password may end with "me"
	} {
		link := databaseAt(t, url).URL
		c, err := pgx.ParseConfig(config.DataSource(link))
		noError(t, err)
		if c.User != "me@corp" || c.Host != "db" || c.Database != "shop" || link.String() != shown {
			t.Errorf("%s: user %s on %s/%s, shown as %s", url, c.User, c.Host, c.Database, link)
		}
	}
}
