// Package dialect detects the type of a database and contains the differences between the
// databases. Package dbpool runs statements and transactions, and package dbschema has the tables.
// The statements of outbox and inbox are in internal/store.
package dialect

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/seambus/seambus/internal/nilcheck"
)

// Name is the name of a database product.
type Name string

// The supported databases. MySQL includes MariaDB.
const (
	SQLite   Name = "sqlite"
	Postgres Name = "postgres"
	MySQL    Name = "mysql"
)

// Sentinels that callers branch on with errors.Is.
var (
	// ErrUnknown is returned for a database with an unknown driver.
	ErrUnknown = errors.New("no dialect for this database driver")
	// ErrIdentifier is returned for a table prefix that is not a plain identifier.
	ErrIdentifier = errors.New("identifier must match [a-z_][a-z0-9_]{0,39}")
)

// DefaultPrefix is the default prefix of all table names.
const DefaultPrefix = "seambus_"

// Sets of tables that are migrated together.
const (
	SetOutbox = "outbox"
	SetInbox  = "inbox"
	SetLog    = "log" // tables of package transport/sqllog
	// SetRecurring is the table of Outbox.Every. Only programs with schedules need it.
	SetRecurring = "recurring"
	// SetWatch is the tables of bus.Watch, in the inbox's database. Only programs with watchers need them.
	SetWatch = "watch"
)

// Dialect contains the differences of one database product. Use [For] to get one; the zero value is
// not valid.
type Dialect struct{ name Name }

// For returns the dialect of db. It recognises the package of the driver. If the driver is unknown,
// for example because it wraps another one, For asks the database.
func For(db *sql.DB) (Dialect, error) {
	if db == nil {
		return Dialect{}, nilcheck.ErrDB
	}
	driver := driverOf(db)
	for _, known := range []struct {
		part string
		name Name
	}{{"sqlite", SQLite}, {"pgx", Postgres}, {"lib/pq", Postgres}, {"mysql", MySQL}} {
		if strings.Contains(strings.ToLower(driver), known.part) {
			return Dialect{name: known.name}, nil
		}
	}
	name, err := ask(db)
	if err != nil {
		return Dialect{}, fmt.Errorf("driver %s: %w: %w", driver, ErrUnknown, err)
	}
	return Dialect{name: name}, nil
}

// driverOf returns the package and type name of db's driver.
func driverOf(db *sql.DB) string {
	t := reflect.TypeOf(db.Driver())
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t.PkgPath() + "." + t.Name()
}

var plainVersion = regexp.MustCompile(`^[0-9]+\.[0-9]+\.`)

// ask finds out the product with a query.
func ask(db *sql.DB) (Name, error) {
	ctx, cancel := context.WithTimeout(context.Background(), reachWithin)
	defer cancel()
	var version string
	if db.QueryRowContext(ctx, `SELECT sqlite_version()`).Scan(&version) == nil {
		return SQLite, nil
	}
	switch err := db.QueryRowContext(ctx, `SELECT version()`).Scan(&version); {
	case err != nil:
		return "", fmt.Errorf("asked for its version: %w", err)
	case strings.HasPrefix(version, "PostgreSQL "):
		return Postgres, nil
	case plainVersion.MatchString(version):
		return MySQL, nil
	}
	return "", fmt.Errorf("its version is %.80q", version)
}

// Prepares reports whether frequent statements should be prepared. Most PostgreSQL drivers prepare
// them automatically, in the mode that the data source name selects, because some poolers do not
// support prepared statements. lib/pq does not.
func (d Dialect) Prepares(db *sql.DB) bool {
	return d.name != Postgres || strings.Contains(driverOf(db), "lib/pq")
}

// Named returns the dialect with that name.
func Named(name string) (Dialect, error) {
	switch n := Name(name); n {
	case SQLite, Postgres, MySQL:
		return Dialect{name: n}, nil
	default:
		return Dialect{}, fmt.Errorf("%.40q is unknown, want sqlite, postgres or mysql: %w", name, ErrUnknown)
	}
}

// Name returns the name of the database product.
func (d Dialect) Name() Name { return d.name }

// Shared reports whether the database is a server. Other processes then use it too, and all of them
// use the server's clock.
func (d Dialect) Shared() bool { return d.name != SQLite }

// CreatesTables reports whether the library creates its tables at the start. Otherwise `seambus
// migrate` creates them.
func (d Dialect) CreatesTables() bool { return d.name == SQLite }

// CheckPrefix returns an error if prefix is not a plain identifier. The prefix becomes a part of
// SQL texts, so nothing else is safe.
func CheckPrefix(prefix string) error {
	if !regexp.MustCompile(`^[a-z_][a-z0-9_]{0,39}$`).MatchString(prefix) {
		return fmt.Errorf("table prefix %.80q: %w", prefix, ErrIdentifier)
	}
	return nil
}

// Prefixed returns the statement with prefix instead of the default one. Statements are written with
// the default prefix, so that they can be read and tried unchanged.
func Prefixed(statement, prefix string) string {
	if prefix == DefaultPrefix {
		return statement
	}
	return strings.ReplaceAll(statement, DefaultPrefix, prefix)
}

// Signed reports whether an operator's command contains a name and a reason for the audit.
func Signed(by, why string) bool {
	return strings.TrimSpace(by) != "" && strings.TrimSpace(why) != "" && utf8.ValidString(by+why)
}
