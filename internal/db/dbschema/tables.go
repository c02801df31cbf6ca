package dbschema

import (
	"context"
	"database/sql"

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
