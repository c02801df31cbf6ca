package dbschema

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/seambus/seambus/internal/db/dbpool"
)

// TablesID returns a text that is equal for the same tables. It asks the database, because services may
// reach it with different users and addresses.
func (d Schema) TablesID(ctx context.Context, db *sql.DB, set, prefix string) (id string, _ error) {
	err := dbpool.NewRunner(db, d.Dialect, prefix).Row(ctx, db, `SELECT
{sqlite (SELECT file FROM pragma_database_list WHERE name = 'main')}
{postgres concat_ws(' ', extract(epoch FROM pg_postmaster_start_time()), current_database(), CAST(to_regclass('seambus_migrations') AS oid))}
{mysql concat_ws(' ', @@hostname, @@port, hex(database()), applied_at)}
FROM seambus_migrations WHERE set_name = $1 AND version = 1`, set).Scan(&id)
	if err != nil {
		return "", err
	}
	return prefix + set + " " + id, nil
}

// InstanceID returns the database's name and the time of the set's first migration. Unlike
// [Schema.TablesID], it survives a restart and a failover. A copy under another name has another ID.
func (d Schema) InstanceID(ctx context.Context, db *sql.DB, set, prefix string) (string, error) {
	var name string
	var created int64
	err := dbpool.NewRunner(db, d.Dialect, prefix).Within(dbpool.Patience).Row(ctx, db, `SELECT
{sqlite (SELECT file FROM pragma_database_list WHERE name = 'main')}{postgres current_database()}{mysql hex(database())}, {micros applied_at}
FROM seambus_migrations WHERE set_name = $1 AND version = 1`, set).Scan(&name, &created)
	return fmt.Sprint(name, " ", created), err
}

// CreatedAt returns the time of the set's first migration in microseconds since 1970. It identifies
// the tables wherever they are restored or replicated to.
func (d Schema) CreatedAt(ctx context.Context, db *sql.DB, set, prefix string) (micros int64, _ error) {
	err := dbpool.NewRunner(db, d.Dialect, prefix).Row(ctx, db,
		`SELECT {micros applied_at} FROM seambus_migrations WHERE set_name = $1 AND version = 1`, set).Scan(&micros)
	return micros, err
}
