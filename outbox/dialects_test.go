package outbox_test

import (
	"database/sql"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// eachDialect runs a test on SQLite, PostgreSQL and MySQL, each time on a new database.
func eachDialect(t *testing.T, fn func(t *testing.T, db *sql.DB)) {
	t.Helper()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) { fn(t, d.Migrated(t, dialect.SetOutbox)) })
}

// eachServer is eachDialect without SQLite.
func eachServer(t *testing.T, fn func(t *testing.T, db *sql.DB)) {
	t.Helper()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) { fn(t, d.Migrated(t, dialect.SetOutbox)) })
}

// longLease does not expire in a test, however slow the machine is. See ageLeases.
const longLease = time.Hour

// inBubble runs fn in virtual time, which stands still while a statement runs. So no timer of the
// relay depends on the machine's speed. A server keeps its own, real clock.
func inBubble(t *testing.T, d dialecttest.Database, fn func(t *testing.T, db *sql.DB)) {
	t.Helper()
	d.Migrated(t, dialect.SetOutbox)
	synctest.Test(t, func(t *testing.T) {
		fn(t, d.Open(t))
		await.Virtual(time.Second) // a NOTIFY may still wait for its delay
	})
}

// eachDialectInBubble is eachDialect in virtual time.
func eachDialectInBubble(t *testing.T, fn func(t *testing.T, db *sql.DB)) {
	t.Helper()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) { inBubble(t, d, fn) })
}

// eachServerInBubble is eachServer in virtual time.
func eachServerInBubble(t *testing.T, fn func(t *testing.T, db *sql.DB)) {
	t.Helper()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) { inBubble(t, d, fn) })
}

// ageLeases changes the leases on a server as if d had passed on its clock.
func ageLeases(t *testing.T, db *sql.DB, d time.Duration) {
	t.Helper()
	for _, table := range []string{"seambus_outbox_leases", "seambus_outbox_relays"} {
		execute(t, db, fmt.Sprintf("UPDATE %s SET expires_at = expires_at - INTERVAL '%d' SECOND WHERE owner <> ''", table, d/time.Second))
	}
}
