package stand

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
	_ "modernc.org/sqlite" // registers the driver sqlite

	"github.com/seambus/seambus/bench/internal/frame"
)

// SQLite is the embedded database. The others are the services frame.Postgres and frame.MariaDB.
const SQLite = "sqlite"

// Environment variables that `scripts/services env` sets.
const (
	postgresVariable = "SEAMBUS_TEST_POSTGRES_URL"
	mysqlVariable    = "SEAMBUS_TEST_MYSQL_DSN"
)

// Prefix begins the names of all schemas that this program creates. The environment variable
// RunVariable holds the second part, which identifies the run.
const (
	Prefix      = "seambus_bench_"
	RunVariable = "SEAMBUS_BENCH_RUN"
)

var serial atomic.Int64

// Database is a separate database for one case.
type Database struct {
	Service string
	Driver  string
	DSN     string
	Schema  string
	// Link, if set, carries the connections that are opened later. On MariaDB it needs OpenAsService.
	Link *Link
	open []io.Closer
	dir  string
	own  bool // Schema is the name of a database of PostgreSQL
}

var background = context.Background()

func newName() string {
	return fmt.Sprintf("%s%s_%d_%d", Prefix, os.Getenv(RunVariable), os.Getpid(), serial.Add(1))
}

// NewDatabase creates an empty database on the service. It does not change the durability settings
// of the server.
func NewDatabase(ctx context.Context, service string) (*Database, error) {
	d := &Database{Service: service, Schema: newName()}
	var err error
	switch service {
	case SQLite:
		d.Driver = "sqlite"
		d.dir, err = os.MkdirTemp("", "seambus-bench-")
		d.DSN = "file:" + filepath.Join(d.dir, "x.db") +
			"?_pragma=journal_mode(WAL)&_pragma=synchronous(NORMAL)&_pragma=busy_timeout(10000)&_txlock=immediate"
	case frame.Postgres:
		d.Driver = "pgx"
		d.DSN, err = postgresDSN(d.Schema)
		err = errors.Join(err, admin(ctx, service, "CREATE SCHEMA "+d.Schema))
	case frame.MariaDB:
		d.Driver = "mysql"
		d.DSN, err = mysqlDSN(d.Schema)
		err = errors.Join(err, admin(ctx, service, "CREATE DATABASE "+d.Schema))
	default:
		err = fmt.Errorf("no such database: %q", service)
	}
	return d, err
}

// NewOwnDatabase is [NewDatabase] on PostgreSQL, but creates a database instead of a schema. The server
// counts its activity separately.
func NewOwnDatabase(ctx context.Context) (*Database, error) {
	u, err := url.Parse(os.Getenv(postgresVariable))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", postgresVariable, err)
	}
	d := &Database{Service: frame.Postgres, Driver: "pgx", Schema: newName(), own: true}
	u.Path = "/" + d.Schema
	d.DSN = u.String()
	return d, admin(ctx, frame.Postgres, "CREATE DATABASE "+d.Schema)
}

func postgresDSN(schema string) (string, error) {
	u, err := url.Parse(os.Getenv(postgresVariable))
	if err != nil {
		return "", fmt.Errorf("%s: %w", postgresVariable, err)
	}
	q := u.Query()
	q.Set("search_path", schema)
	u.RawQuery = q.Encode()
	return u.String(), nil
}

func mysqlDSN(schema string) (string, error) {
	cfg, err := mysql.ParseDSN(os.Getenv(mysqlVariable))
	if err != nil {
		return "", fmt.Errorf("%s: %w", mysqlVariable, err)
	}
	cfg.DBName = schema
	return cfg.FormatDSN(), nil
}

// admin runs a statement on the server, outside the databases of experiments.
func admin(ctx context.Context, service, statement string) error {
	db, err := server(service)
	if err != nil {
		return err
	}
	_, err = db.ExecContext(ctx, statement)
	return errors.Join(err, db.Close())
}

func server(service string) (*sql.DB, error) {
	if service == frame.Postgres {
		return sql.Open("pgx", os.Getenv(postgresVariable))
	}
	return sql.Open("mysql", os.Getenv(mysqlVariable))
}

// Open returns a new connection pool. Close closes it.
func (d *Database) Open() (*sql.DB, error) {
	db, err := d.pool()
	if err != nil {
		return nil, err
	}
	db.SetMaxIdleConns(20) // with the default of 2, half of all statements would open a new connection
	d.open = append(d.open, db)
	return db, nil
}

func (d *Database) pool() (*sql.DB, error) {
	if d.Driver == "mysql" {
		return openMySQL(d.DSN)
	}
	if d.Link == nil || d.Service != frame.Postgres {
		return sql.Open(d.Driver, d.DSN)
	}
	cfg, err := pgx.ParseConfig(d.DSN)
	if err != nil {
		return nil, err
	}
	d.UseLink(cfg)
	return stdlib.OpenDB(*cfg), nil
}

// UseLink lets connections with this configuration go through d.Link, if it is set.
func (d *Database) UseLink(cfg *pgx.ConnConfig) {
	if d.Link != nil {
		cfg.DialFunc = d.Link.dial
	}
}

// Close drops the database.
func (d *Database) Close() {
	for _, db := range d.open {
		_ = db.Close()
	}
	ctx, cancel := context.WithTimeout(background, time.Minute)
	defer cancel()
	switch {
	case d.Service == SQLite:
		_ = os.RemoveAll(d.dir)
	case d.Service == frame.Postgres && !d.own:
		_ = admin(ctx, d.Service, "DROP SCHEMA IF EXISTS "+d.Schema+" CASCADE")
	default:
		_ = admin(ctx, d.Service, "DROP DATABASE IF EXISTS "+d.Schema)
	}
}

// Bind replaces question marks by the placeholders of the database.
func (d *Database) Bind(statement string) string {
	if d.Service != frame.Postgres {
		return statement
	}
	var out []byte
	n := 0
	for _, c := range []byte(statement) {
		if c != '?' {
			out = append(out, c)
			continue
		}
		n++
		out = fmt.Appendf(out, "$%d", n)
	}
	return string(out)
}
