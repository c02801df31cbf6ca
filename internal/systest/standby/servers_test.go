package standby

import (
	"context"
	"database/sql"
	"os"
	"os/exec"
	"regexp"
	"testing"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// primary is a server whose commits can be made to wait for a standby.
type primary struct {
	dialecttest.Database

	admin       *sql.DB
	cut, resume []string // statements
	waiting     string   // counts the commits that wait for the standby
}

func startPostgres(t *testing.T) *primary {
	t.Helper()
	testlevel.Server(t, dialecttest.PostgresVariable) // shows that the programs are installed
	p := &primary{
		Database: dialecttest.Database{Name: dialect.Postgres, Driver: "pgx", DSN: start(t, dialecttest.PostgresVariable, "postgres")},
		cut:      []string{`ALTER SYSTEM SET synchronous_standby_names = 'cut_off'`, `SELECT pg_reload_conf()`},
		resume:   []string{`ALTER SYSTEM RESET synchronous_standby_names`, `SELECT pg_reload_conf()`},
		waiting:  `SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'`,
	}
	return p.connect(t)
}

func startMariaDB(t *testing.T) *primary {
	t.Helper()
	testlevel.Server(t, dialecttest.MySQLVariable)
	if _, err := exec.LookPath("mariadbd"); err != nil {
		t.Skip("MariaDB is not installed")
	}
	p := &primary{
		Database: dialecttest.Database{Name: dialect.MySQL, Driver: "mysql", DSN: start(t, dialecttest.MySQLVariable, "mariadb-replica", "mariadb")},
		cut:      []string{`SET GLOBAL rpl_semi_sync_master_timeout = 3600000`, `SET GLOBAL rpl_semi_sync_master_enabled = ON`},
		resume:   []string{`SET GLOBAL rpl_semi_sync_master_enabled = OFF`},
		waiting:  `SELECT count(*) FROM information_schema.processlist WHERE state LIKE 'Waiting for semi-sync ACK%'`,
	}
	return p.connect(t)
}

// start starts servers, and returns the address in a variable. Only the last server keeps running:
// a replica is started so that its primary has a binary log.
func start(t *testing.T, variable string, names ...string) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "seambus-standby-") // the server's user cannot reach t.TempDir
	check(t, err)
	check(t, os.Chmod(dir, 0o755))
	services := func(command string, names ...string) string {
		cmd := exec.CommandContext(context.WithoutCancel(t.Context()), "../../../scripts/services", append([]string{command}, names...)...)
		cmd.Env = append(os.Environ(), "SEAMBUS_SERVICES_DIR="+dir)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", cmd, err, out)
		}
		return string(out)
	}
	t.Cleanup(func() {
		services("purge", names...)
		check(t, os.RemoveAll(dir))
	})
	services("up", names[0])
	if len(names) > 1 {
		services("down", names[0])
	}
	return regexp.MustCompile(variable + `='(.+)'`).FindStringSubmatch(services("env", names[len(names)-1]))[1]
}

func (p *primary) connect(t *testing.T) *primary {
	t.Helper()
	p.admin = p.Open(t)
	p.exec(t, `CREATE TABLE effects (id varchar(100))`)
	return p
}

func (p *primary) exec(t *testing.T, statements ...string) {
	t.Helper()
	for _, text := range statements {
		_, err := p.admin.ExecContext(context.WithoutCancel(t.Context()), text)
		check(t, err)
	}
}

func (p *primary) count(t *testing.T, query string) (n int) {
	t.Helper()
	check(t, p.admin.QueryRowContext(context.WithoutCancel(t.Context()), query).Scan(&n))
	return n
}

// cutOff makes commits wait, until restore is called or the test ends.
func (p *primary) cutOff(t *testing.T) (restore func()) {
	t.Helper()
	p.exec(t, p.cut...)
	restore = func() {
		p.exec(t, p.resume...)
		p.awaitWaiting(t, 0)
	}
	t.Cleanup(restore)
	if p.Name != dialect.Postgres {
		return restore
	}
	// PostgreSQL applies the setting in the background. A commit that waits shows that it has.
	await.That(t, "commits wait", func() bool {
		done := make(chan struct{})
		go func() {
			defer close(done)
			_, _ = p.admin.ExecContext(t.Context(), `INSERT INTO effects VALUES ('probe')`)
		}()
		waited := false
		await.That(t, "the probe ends", func() bool {
			waited = p.cancelWaits(t) > 0 || waited
			return ended(done)
		})
		return waited
	})
	return restore
}

// cancelWaits makes PostgreSQL show the commits that wait, as an operator or a restart may do.
func (p *primary) cancelWaits(t *testing.T) int {
	t.Helper()
	return p.count(t, `SELECT count(pg_cancel_backend(pid)) FROM pg_stat_activity WHERE wait_event = 'SyncRep'`)
}

func (p *primary) awaitWaiting(t *testing.T, n int) {
	t.Helper()
	await.That(t, "the right number of commits wait for the standby", func() bool { return p.count(t, p.waiting) == n })
}

func ended[T any](c <-chan T) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
