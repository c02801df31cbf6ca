package config

import (
	"cmp"
	"context"
	"crypto/tls"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"os"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/seambus/seambus/internal/db/mysqlpipe"
	"github.com/seambus/seambus/internal/db/pgxpipe"
)

// logins are functions of libraries that this package does not import, so that only programs that
// need them link them.
type logins struct {
	token       func(ctx context.Context, region, address, user string) (string, error)
	registerTLS func(name string, c *tls.Config) error
}

// Connector returns a connector for sql.OpenDB, and does not connect. For each new connection the
// connector reads the files that the URL refers to, or signs a token. Connector returns an error if
// the program has not imported the driver, or if the driver refuses the URL.
func (db Database) Connector() (driver.Connector, error) {
	named := sqlDrivers()[db.URL.Scheme]
	if err := named.among(sql.Drivers()); err != nil {
		return nil, err
	}
	unused, err := sql.Open(named.name, db.URL.dataSource()) // the only way to find a driver by its name
	if err != nil {
		return nil, fmt.Errorf("%s cannot be opened: %w", db.URL, db.URL.doubt.Hide(err))
	}
	var c driver.Connector = &connector{db, unused.Driver()}
	if db.URL.Scheme == mysqlScheme {
		c = mysqlpipe.Wrap(c)
	}
	return c, unused.Close()
}

type connector struct {
	db     Database
	driver driver.Driver
}

func (c *connector) Driver() driver.Driver { return c.driver }

func (c *connector) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := c.connect(ctx)
	return conn, c.db.URL.doubt.Hide(err)
}

func (c *connector) connect(ctx context.Context) (driver.Conn, error) {
	source, err := c.db.currentSource(ctx)
	if err != nil {
		return nil, err
	}
	if c.db.URL.Scheme == mysqlScheme { // the driver's own timeout does not cover the handshake
		limit, _ := time.ParseDuration(c.db.URL.value("timeout"))
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, cmp.Or(max(limit, 0), connectTimeout))
		defer cancel()
	}
	if _, isPgx := c.driver.(*stdlib.Driver); isPgx {
		settings, err := pgx.ParseConfig(source)
		if err != nil {
			return nil, err
		}
		return stdlib.GetConnector(*settings, stdlib.OptionBeforeConnect(pgxpipe.Enable)).Connect(ctx)
	}
	withContext, ok := c.driver.(driver.DriverContext)
	if !ok {
		return c.driver.Open(source)
	}
	once, err := withContext.OpenConnector(source)
	if err != nil {
		return nil, err
	}
	return once.Connect(ctx)
}

// currentSource returns the data source name of a new connection, with the current credentials.
func (db Database) currentSource(ctx context.Context) (string, error) {
	link := db.URL
	if link.reload != nil {
		link = link.reload()
	}
	link, err := db.withCertificates(link)
	if err == nil && db.Auth == rdsIAM {
		link, err = db.withToken(ctx, link)
	}
	if err != nil {
		return "", err
	}
	return link.without(link.ofPool).withConnectTimeout().dataSource(), nil
}

// connectTimeout is needed because database/sql opens connections for all waiting callers in one
// goroutine, without a deadline. One silent handshake would stop a full pool forever.
const connectTimeout = 10 * time.Second

// withConnectTimeout gives a URL of PostgreSQL a timeout, unless the user has set one. It applies to
// each host, so the next host is tried.
func (l Link) withConnectTimeout() Link {
	if l.Scheme != postgresScheme || os.Getenv("PGCONNECT_TIMEOUT") != "" {
		return l
	}
	return l.withDefault("connect_timeout", fmt.Sprint(connectTimeout.Seconds()))
}
