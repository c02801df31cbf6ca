package config

import (
	"context"
	"crypto/tls"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"maps"
	"os"
	"time"

	"github.com/seambus/seambus/transport"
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
		return nil, fmt.Errorf("%s cannot be opened: %w", db.URL, err)
	}
	return &connector{db, unused.Driver()}, unused.Close()
}

type connector struct {
	db     Database
	driver driver.Driver
}

func (c *connector) Driver() driver.Driver { return c.driver }

func (c *connector) Connect(ctx context.Context) (driver.Conn, error) {
	link, err := c.db.currentLink(ctx)
	if err != nil {
		return nil, err
	}
	ctx, cancel := limitConnecting(ctx, &link)
	defer cancel()
	withContext, ok := c.driver.(driver.DriverContext)
	if !ok {
		return c.driver.Open(link.dataSource())
	}
	once, err := withContext.OpenConnector(link.dataSource())
	if err != nil {
		return nil, err
	}
	return once.Connect(ctx)
}

// currentLink returns the URL with the credentials that a new connection needs.
func (db Database) currentLink(ctx context.Context) (Link, error) {
	link := db.URL
	if link.reload != nil {
		link = link.reload()
	}
	link, err := db.withCertificates(link)
	if err != nil || db.Auth != rdsIAM {
		return link, err
	}
	return db.withToken(ctx, link)
}

// connectTimeout is needed because database/sql opens connections for all waiting callers in one
// goroutine, without a deadline. One silent handshake would stop a full pool forever.
const connectTimeout = 10 * time.Second

// limitConnecting puts a timeout into l or into the context. A timeout that the user has set wins.
func limitConnecting(ctx context.Context, l *Link) (context.Context, context.CancelFunc) {
	switch {
	case l.Scheme == mysqlScheme: // the driver's own timeout does not cover the handshake
		limit := connectTimeout
		for _, value := range l.query["timeout"] {
			if d, err := time.ParseDuration(value.Reveal()); err == nil && d > 0 {
				limit = d
			}
		}
		return context.WithTimeout(ctx, limit)
	case l.Scheme == postgresScheme && os.Getenv("PGCONNECT_TIMEOUT") == "": // it applies to each host, so the next host is tried
		query := map[string][]transport.Secret{"connect_timeout": {transport.NewSecret(fmt.Sprint(connectTimeout.Seconds()))}}
		maps.Copy(query, l.query)
		l.query = query
	}
	return ctx, func() {}
}
