package main

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib" // registers the driver pgx
	_ "modernc.org/sqlite"             // registers the driver sqlite

	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/outbox"
)

// server creates databases of one kind, and writes their contents as SQL.
type server struct {
	name string
	// open creates an empty database. drop deletes it.
	open func(ctx context.Context) (db *sql.DB, drop func() error, err error)
	// quote writes a value as text, which the database converts back.
	quote string
	// versions creates the table of the applied schema steps.
	versions string
	// counter reads where the sequence numbers of a table continue, and setCounter sets it. The rows do not
	// show it, because a backfill reserves numbers.
	counter, setCounter string
}

var servers = []server{{
	name: "sqlite", open: openSQLite, quote: "quote(%s)",
	versions: `CREATE TABLE seambus_migrations (set_name VARCHAR(64) NOT NULL, version INTEGER NOT NULL, name VARCHAR(255) NOT NULL,
	applied_at INTEGER NOT NULL, PRIMARY KEY (set_name, version))`,
	counter:    "SELECT max(seq) FROM sqlite_sequence WHERE name = '%s'",
	setCounter: "DELETE FROM sqlite_sequence WHERE name = '%[1]s';\nINSERT INTO sqlite_sequence VALUES ('%[1]s', %[2]d)",
}, {
	name: "postgres", open: openPostgres, quote: "quote_nullable(%s::text)",
	versions: `CREATE TABLE seambus_migrations (set_name VARCHAR(64) NOT NULL, version INTEGER NOT NULL, name VARCHAR(255) NOT NULL,
	applied_at timestamptz NOT NULL DEFAULT clock_timestamp(), PRIMARY KEY (set_name, version))`,
	counter:    "SELECT pg_sequence_last_value(pg_get_serial_sequence('%s', 'seq')::regclass)",
	setCounter: "SELECT setval(pg_get_serial_sequence('%s', 'seq'), %d)",
}, {
	name: "mysql", open: openMySQL,
	// A ciphertext is written in hex, so that the file is text.
	quote: "IF(CAST(CONVERT(%[1]s USING utf8mb4) AS BINARY) <=> CAST(%[1]s AS BINARY), quote(%[1]s), concat('0x', hex(%[1]s)))",
	versions: `CREATE TABLE seambus_migrations (set_name VARCHAR(64) NOT NULL, version INTEGER NOT NULL, name VARCHAR(255) NOT NULL,
	applied_at DATETIME(6) NOT NULL DEFAULT (UTC_TIMESTAMP(6)), PRIMARY KEY (set_name, version))`,
	counter:    "SELECT auto_increment FROM information_schema.tables WHERE table_schema = database() AND table_name = '%s'",
	setCounter: "ALTER TABLE %s AUTO_INCREMENT = %d",
}}

func openSQLite(context.Context) (*sql.DB, func() error, error) {
	dir, err := os.MkdirTemp("", "seambus-release-")
	if err != nil {
		return nil, nil, err
	}
	db, err := sql.Open("sqlite", "file:"+filepath.Join(dir, "x.db")+
		"?_pragma=journal_mode(WAL)&_pragma=synchronous(NORMAL)&_pragma=busy_timeout(10000)&_txlock=immediate")
	return db, func() error { return errors.Join(db.Close(), os.RemoveAll(dir)) }, err
}

// scratch is the name of the schema or database that the program creates and deletes.
var scratch = fmt.Sprintf("seambus_release_%d", os.Getpid())

// address returns the value of an environment variable. It returns an error if the value is empty,
// because a driver would then use its default address.
func address(variable string) (string, error) {
	if dsn := os.Getenv(variable); dsn != "" {
		return dsn, nil
	}
	return "", fmt.Errorf("%s is not set: run scripts/services up, then eval \"$(scripts/services env all)\"", variable)
}

func openPostgres(ctx context.Context) (*sql.DB, func() error, error) {
	admin, err := address("SEAMBUS_TEST_POSTGRES_URL")
	if err != nil {
		return nil, nil, err
	}
	u, err := url.Parse(admin)
	if err != nil {
		return nil, nil, err
	}
	q := u.Query()
	q.Set("search_path", scratch)
	u.RawQuery = q.Encode()
	return openServer(ctx, "pgx", admin, u.String(), "CREATE SCHEMA "+scratch, "DROP SCHEMA "+scratch+" CASCADE")
}

func openMySQL(ctx context.Context) (*sql.DB, func() error, error) {
	admin, err := address("SEAMBUS_TEST_MYSQL_DSN")
	if err != nil {
		return nil, nil, err
	}
	cfg, err := mysql.ParseDSN(admin)
	if err != nil {
		return nil, nil, err
	}
	cfg.DBName = scratch
	return openServer(ctx, "mysql", admin, cfg.FormatDSN(), "CREATE DATABASE "+scratch, "DROP DATABASE "+scratch)
}

func openServer(ctx context.Context, driver, adminDSN, dsn, create, drop string) (*sql.DB, func() error, error) {
	admin, err := sql.Open(driver, adminDSN)
	if err != nil {
		return nil, nil, err
	}
	if _, err := admin.ExecContext(ctx, create); err != nil {
		return nil, nil, errors.Join(err, admin.Close())
	}
	db, err := openPool(driver, dsn)
	return db, func() error {
		_, err := admin.ExecContext(context.WithoutCancel(ctx), drop)
		return errors.Join(db.Close(), err, admin.Close())
	}, err
}

// schema names the sets of tables that have one prefix.
type schema struct {
	prefix string
	sets   []string
}

// writeDatabases writes one file into dir for each kind of database. schemas names the tables that
// fill creates.
func writeDatabases(ctx context.Context, dir string, fill func(context.Context, *sql.DB) error, schemas []schema) error {
	if err := os.MkdirAll(dir, 0o755); err != nil { //nolint:gosec // the files are committed
		return err
	}
	for _, s := range servers {
		text, err := s.write(ctx, fill, schemas)
		if err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
		if err := os.WriteFile(filepath.Join(dir, s.name+".sql"), text, 0o644); err != nil { //nolint:gosec // as above
			return err
		}
	}
	return nil
}

// write calls fill with a new database. It returns the applied schema steps and all rows as SQL.
func (s server) write(ctx context.Context, fill func(context.Context, *sql.DB) error, schemas []schema) (text []byte, err error) {
	db, drop, err := s.open(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, drop()) }()
	if err := fill(ctx, db); err != nil {
		return nil, err
	}
	d, err := dialect.For(db)
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	for _, one := range schemas {
		if err := s.dump(ctx, db, d, &b, one); err != nil {
			return nil, err
		}
	}
	host, err := os.Hostname()
	node := fmt.Sprintf("%s/%d", host, os.Getpid()) // the name of this process in the histories of attempts
	return bytes.ReplaceAll(b.Bytes(), []byte(node), []byte("host/1")), err
}

func (s server) dump(ctx context.Context, db *sql.DB, d dialect.Dialect, b *bytes.Buffer, of schema) error {
	tables := []string{of.prefix + "migrations"}
	for _, set := range of.sets {
		steps, err := dbschema.Of(d).Migrations(set, of.prefix)
		if err != nil {
			return err
		}
		for _, step := range steps {
			for line := range strings.Lines(step.SQL) {
				if text := strings.TrimSpace(line); text != "" && !strings.HasPrefix(text, "--") {
					b.WriteString(line)
				}
			}
		}
		names, err := dbschema.Of(d).Tables(set, of.prefix)
		if err != nil {
			return err
		}
		tables = append(tables, names...)
	}
	fmt.Fprintf(b, "%s;\n", strings.ReplaceAll(s.versions, dialect.DefaultPrefix, of.prefix))
	for _, table := range tables {
		if err := s.rows(ctx, db, b, table); err != nil {
			return fmt.Errorf("%s: %w", table, err)
		}
	}
	return nil
}

func (s server) rows(ctx context.Context, db *sql.DB, b *bytes.Buffer, table string) error {
	head, err := db.QueryContext(ctx, "SELECT * FROM "+table+" WHERE 1 = 0") //nolint:gosec,unqueryvet // it reads the names of all columns
	if err != nil {
		return err
	}
	columns, err := head.Columns()
	if err := errors.Join(err, head.Err(), head.Close()); err != nil {
		return err
	}
	quoted := make([]string, len(columns))
	for i, name := range columns {
		quoted[i] = fmt.Sprintf(s.quote, name)
	}
	rows, err := db.QueryContext(ctx, "SELECT "+strings.Join(quoted, ", ")+" FROM "+table+" ORDER BY "+columns[0]) //nolint:gosec // the names are the schema's
	if err != nil {
		return err
	}
	defer func() { _ = rows.Close() }()
	fmt.Fprintf(b, "DELETE FROM %s;\n", table)
	values, into := make([]string, len(columns)), make([]any, len(columns))
	for i := range values {
		into[i] = &values[i]
	}
	for rows.Next() {
		if err := rows.Scan(into...); err != nil {
			return err
		}
		fmt.Fprintf(b, "INSERT INTO %s (%s) VALUES (%s);\n", table, strings.Join(columns, ", "), strings.Join(values, ", "))
	}
	if err := rows.Err(); err != nil || columns[0] != "seq" {
		return err
	}
	var counter sql.NullInt64
	err = db.QueryRowContext(ctx, fmt.Sprintf(s.counter, table)).Scan(&counter)
	if counter.Valid {
		fmt.Fprintf(b, s.setCounter+";\n", table, counter.Int64)
	}
	return err
}

func openPool(driver, dsn string) (*sql.DB, error) {
	if driver == "mysql" {
		return outbox.OpenMySQL(dsn)
	}
	return sql.Open(driver, dsn)
}
