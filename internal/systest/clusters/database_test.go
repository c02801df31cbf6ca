package clusters

import (
	"database/sql"
	"fmt"
	"regexp"
	"testing"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// engine has what differs between PostgreSQL and MariaDB.
type engine struct {
	name, server, driver string
	dialect              dialect.Name
	// dsn is for the test and takes address and database. url is for a process and takes its name and
	// the address.
	dsn, system, url string

	lock, unlock string
	// waiting returns a session of a process that waits for a table, or zero. idleWithLocks returns 1
	// if a session is idle in a transaction that has locked something.
	waiting, idleWithLocks string

	synchronize, detach, promote []string
	synchronous                  string // counts synchronous replicas
}

var postgres = &engine{
	name: "PostgreSQL", server: "postgres", driver: "pgx", dialect: dialect.Postgres,
	dsn: "postgres://seambus@%s/%s?sslmode=disable", system: "postgres",
	url:  "postgres://seambus@%[2]s/shop?sslmode=disable&application_name=%[1]s",
	lock: `BEGIN; LOCK TABLE %s IN SHARE MODE`, unlock: `COMMIT`,
	waiting: `SELECT coalesce(min(pid), 0) FROM pg_stat_activity WHERE application_name = $1 AND wait_event = 'relation'`,
	idleWithLocks: `SELECT count(*) FROM pg_stat_activity
		WHERE pid = $1 AND state = 'idle in transaction' AND backend_xid IS NOT NULL`,
	synchronize: []string{`ALTER SYSTEM SET synchronous_standby_names = '*'`, `SELECT pg_reload_conf()`},
	synchronous: `SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'sync'`,
	detach:      []string{`ALTER SYSTEM SET primary_conninfo = ''`, `SELECT pg_reload_conf()`},
	promote:     []string{`SELECT pg_promote()`},
}

var mariadb = &engine{
	name: "MariaDB", server: "mariadb", driver: "mysql", dialect: dialect.MySQL,
	dsn: "root@tcp(%s)/%s?interpolateParams=true", system: "mysql", url: "mysql://%s@%s/shop",
	lock: `LOCK TABLES %s READ`, unlock: `UNLOCK TABLES`,
	waiting: `SELECT coalesce(min(id), 0) FROM information_schema.processlist WHERE user = ? AND state LIKE 'Waiting for table%'`,
	idleWithLocks: `SELECT count(*) FROM information_schema.processlist JOIN information_schema.innodb_trx ON trx_mysql_thread_id = id
		WHERE id = ? AND command = 'Sleep' AND trx_rows_locked + trx_rows_modified > 0`,
	synchronize: []string{
		`SET GLOBAL rpl_semi_sync_master_wait_point = AFTER_SYNC`, `SET GLOBAL rpl_semi_sync_master_timeout = 600000`,
		`SET GLOBAL rpl_semi_sync_master_enabled = ON`,
	},
	synchronous: `SELECT variable_value FROM information_schema.global_status WHERE variable_name = 'rpl_semi_sync_master_clients'`,
	detach:      []string{`STOP SLAVE IO_THREAD`},
	promote:     []string{`STOP SLAVE`, `RESET SLAVE ALL`, `SET GLOBAL read_only = OFF`},
}

// database is a primary and perhaps a replica. Processes reach it through a proxy, the test directly.
type database struct {
	servers
	layout

	primary, replica pool
	proxy            *dialecttest.Proxy
	entrance         string // the proxy's address
}

func newDatabase(t *testing.T, l layout, replica bool) *database {
	d, e := &database{servers: newServers(t), layout: l}, l.engine
	if replica {
		d.up(e.server+"-replica", e.server)
		d.replica = d.open(e.server+"-replica", "shop")
	} else {
		d.up(e.server)
	}
	d.open(e.server, e.system).exec(`CREATE DATABASE shop`)
	d.primary = d.open(e.server, "shop")
	for _, table := range []string{"writes", "effects"} { // the owner is a key or a group
		d.primary.exec(`CREATE TABLE ` + table + ` (n SERIAL PRIMARY KEY, owner VARCHAR(32), id VARCHAR(32), micros BIGINT)`)
	}
	if e == mariadb { // root could write to a read-only server
		for _, user := range []string{operator, "producer1", "producer2", "consumer1", "consumer2"} {
			d.primary.exec(`CREATE USER `+user+`@'127.0.0.1'`, `GRANT ALL ON shop.* TO `+user+`@'127.0.0.1'`)
		}
	}
	target := e.server
	if l.pooler {
		target = "pgbouncer"
		d.up(target)
	}
	behind, proxy := dialecttest.Behind(t, d.at(target, "shop"))
	d.proxy, d.entrance = proxy, regexp.MustCompile(`127\.0\.0\.1:\d+`).FindString(behind.DSN)
	return d
}

func (d *database) at(server, name string) dialecttest.Database {
	return dialecttest.Database{Name: d.engine.dialect, Driver: d.engine.driver, DSN: fmt.Sprintf(d.engine.dsn, d.address(server), name)}
}

func (d *database) open(server, name string) pool { return pool{d.t, d.at(server, name).Open(d.t)} }

func (d *database) url(process string) string {
	url := fmt.Sprintf(d.engine.url, process, d.entrance)
	if d.pooler {
		url += "&default_query_exec_mode=exec"
	}
	return url
}

// pool fails the test if a statement fails.
type pool struct {
	t  *testing.T
	db *sql.DB
}

func (p pool) exec(statements ...string) {
	p.t.Helper()
	for _, s := range statements {
		if _, err := p.db.Exec(s); err != nil {
			p.t.Fatalf("%s: %v", s, err)
		}
	}
}

func (p pool) count(query string, args ...any) (n int) {
	p.t.Helper()
	check(p.t, p.db.QueryRow(query, args...).Scan(&n))
	return n
}

// each scans one row after the other into columns, and calls found.
func (p pool) each(query string, found func(), columns ...any) {
	p.t.Helper()
	rows, err := p.db.Query(query)
	check(p.t, err)
	defer rows.Close()
	for rows.Next() {
		check(p.t, rows.Scan(columns...))
		found()
	}
	check(p.t, rows.Err())
}
