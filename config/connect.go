package config

import (
	"context"
	"database/sql"

	"github.com/seambus/seambus/transport"
)

// Open connects to the database and checks that it answers, like the function [Open]. The caller
// must close the result.
func (db Database) Open(ctx context.Context) (*sql.DB, error) { return db.open(ctx) }

// DataSource returns the database/sql driver and the data source name that [Database.Open] uses,
// for tools that connect themselves. The name contains the password that [Load] has read; for
// rotated passwords and for tokens use [Database.Connector]. The name also keeps parameters such as
// pool_max_conns, which only pgxpool accepts.
func (l Link) DataSource() (driver string, name transport.Secret) {
	return sqlDrivers()[l.Scheme].name, transport.NewSecret(l.dataSource())
}

// OutboxDatabase returns the name of the outbox's database. It is empty if there is no such outbox.
func (c *Config) OutboxDatabase(name string) string {
	box, ok := c.Outboxes[name]
	if !ok {
		return ""
	}
	return c.database(box.Database)
}

// logSettings is implemented by the settings of a transport that keeps its messages in a configured
// database, in the tables of the migration set "log".
type logSettings interface {
	// Tables returns the database's name, the prefix of the tables, and whether Open creates the
	// tables. The name is empty if the only database is used.
	Tables() (database, prefix string, migrates bool)
}

// TransportTables returns the database in which a transport keeps its messages, and the prefix of
// its tables. If no transport uses a configured database, ok is false.
func (c *Config) TransportTables() (database, prefix string, ok bool) {
	_, t := c.logBroker()
	if t == nil {
		return "", "", false
	}
	database, prefix, _ = t.Tables()
	return c.database(database), prefix, true
}

// InboxDatabase returns the name of the inbox's database. It is empty without an inbox.
func (c *Config) InboxDatabase() string {
	if c.Inbox == nil {
		return ""
	}
	return c.database(c.Inbox.Database)
}
