package dialecttest

import (
	"context"
	"fmt"
	"net/url"
	"testing"

	"github.com/go-sql-driver/mysql"

	"github.com/seambus/seambus/internal/db/dialect"
)

// NeedSuperuser skips the test on PostgreSQL unless its user is a superuser. A test needs one to
// create roles or databases. A developer's own server may have only an ordinary role.
func (d Database) NeedSuperuser(tb testing.TB) {
	tb.Helper()
	if d.Name != dialect.Postgres {
		return
	}
	db, err := Open(d.Driver, d.DSN)
	check(tb, err)
	defer db.Close() //nolint:errcheck // the connection only reads
	var is bool
	check(tb, db.QueryRowContext(context.Background(), `SELECT rolsuper FROM pg_roles WHERE rolname = current_user`).Scan(&is))
	if !is {
		tb.Skip("the test needs a superuser of PostgreSQL")
	}
}

// Limited returns the database for a user who has only these rights. It needs a superuser.
func (d Database) Limited(t *testing.T, grants ...string) Database {
	t.Helper()
	d.NeedSuperuser(t)
	admin, user := d.Open(t), "limited_"+d.Schema()[len(d.Schema())-12:]
	each := func(statements ...string) {
		for _, s := range statements {
			if _, err := admin.ExecContext(context.Background(), s); err != nil {
				t.Fatal(err)
			}
		}
	}
	if d.Name == dialect.Postgres {
		each("CREATE ROLE "+user, "GRANT USAGE ON SCHEMA "+d.Schema()+" TO "+user)
		t.Cleanup(func() { each("DROP OWNED BY "+user, "DROP ROLE "+user) })
		u, err := url.Parse(d.DSN)
		check(t, err)
		q := u.Query()
		q.Set("role", user)
		u.RawQuery = q.Encode()
		d.DSN = u.String()
	} else {
		each("CREATE USER " + user + " IDENTIFIED BY 'only-for-tests'")
		t.Cleanup(func() { each("DROP USER " + user) })
		cfg, err := mysql.ParseDSN(d.DSN)
		check(t, err)
		cfg.User, cfg.Passwd = user, "only-for-tests"
		d.DSN = cfg.FormatDSN()
	}
	for _, g := range grants {
		each(fmt.Sprintf("GRANT %s TO %s", g, user))
	}
	return d
}

// Apart returns the database for a user who may create tables, and has no rights on those of other
// tests. On PostgreSQL all tests share one database, and an error about missing tables would name
// their schemas.
func (d Database) Apart(t *testing.T) Database {
	t.Helper()
	if d.Name != dialect.Postgres {
		return d
	}
	return d.Limited(t, "CREATE ON SCHEMA "+d.Schema())
}
