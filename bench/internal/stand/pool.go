package stand

import (
	"context"
	"database/sql"
	"fmt"
	"net"
	"net/url"
	"path/filepath"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/config/pgxdb"
	"github.com/seambus/seambus/transport/memory"
)

// URL returns the address of PostgreSQL or SQLite for a configuration file.
func (d *Database) URL() string {
	if d.Service == SQLite {
		return "sqlite://" + filepath.Join(d.dir, "x.db")
	}
	return d.DSN
}

// OpenAsService returns a pool of this size, as a service gets it from its configuration file: on
// PostgreSQL with pgxdb.WithPools. Close closes it.
func (d *Database) OpenAsService(ctx context.Context, connections int) (*sql.DB, error) {
	return d.openConfigured(ctx, connections, pgxdb.WithPools(func(c *pgxpool.Config) { d.UseLink(c.ConnConfig) }))
}

// OpenAsReadme is OpenAsService without pgxdb.WithPools, as the README shows it. Such a pool accepts no
// dialer, so OpenAsReadme removes d.Link.
func (d *Database) OpenAsReadme(ctx context.Context, connections int) (*sql.DB, error) {
	d.Link = nil
	return d.openConfigured(ctx, connections)
}

func (d *Database) openConfigured(ctx context.Context, connections int, opts ...config.Option) (*sql.DB, error) {
	address := d.URL()
	if d.Service == frame.MariaDB {
		server, err := mysql.ParseDSN(d.DSN)
		if err != nil {
			return nil, err
		}
		address = (&url.URL{Scheme: "mysql", User: url.User(server.User), Host: server.Addr, Path: server.DBName}).String()
		if d.Link != nil { // a URL cannot name a dialer, so all connections of this process use the link
			mysql.RegisterDialContext("tcp", func(ctx context.Context, host string) (net.Conn, error) { return d.Link.dial(ctx, "tcp", host) })
		}
	}
	text := fmt.Sprintf("version: 1\ntransport: memory\ndatabases: {main: {url: %q, max_open: %d}}\n", address, connections)
	cfg, err := config.Parse("bench.yaml", []byte(text), append(opts, config.WithEnvironment(nil))...)
	if err != nil {
		return nil, err
	}
	stack, err := config.Open(ctx, cfg, memory.Driver)
	if err != nil {
		return nil, err
	}
	d.open = append(d.open, stack)
	return stack.DB("main"), nil
}

// OpenSized is like Open, for a pool that keeps this number of connections.
func (d *Database) OpenSized(connections int) (*sql.DB, error) {
	db, err := d.Open()
	if err == nil {
		db.SetMaxOpenConns(connections)
		db.SetMaxIdleConns(connections)
	}
	return db, err
}

// PgxPool returns a pool of pgx with that many connections. The caller closes it.
func (d *Database) PgxPool(ctx context.Context, connections int32) (*pgxpool.Pool, error) {
	cfg, err := pgxpool.ParseConfig(d.DSN)
	if err != nil {
		return nil, err
	}
	cfg.MaxConns = connections
	d.UseLink(cfg.ConnConfig)
	return pgxpool.NewWithConfig(ctx, cfg)
}
