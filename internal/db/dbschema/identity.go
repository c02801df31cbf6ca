package dbschema

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/seambus/seambus/internal/db/dialect"
)

// Server is what a database server says about itself. It does not depend on the URL that leads there.
type Server struct {
	// Schema identifies the server, the database and the schema in which new tables are created.
	Schema string
	// Limits are those that the connections of this pool count towards.
	Limits []Limit
	// Pooled is true if a pooler such as PgBouncer stands before a PostgreSQL server.
	Pooled bool
}

// Limit is a limit of connections. Pools that share it get equal values.
type Limit struct {
	ID string
	// Of names what has the limit: the server, a user or a database.
	Of          string
	Connections int
}

// The statements return the server's id, the user, the database, the schema, the connection's process, and
// the limits of the server, the user and the database. A limit of zero or less is none.
var askServer = map[dialect.Name]string{
	dialect.Postgres: `SELECT CAST(extract(epoch FROM pg_postmaster_start_time()) AS text), session_user, current_database(), coalesce(current_schema(), ''), pg_backend_pid(),
  CAST(current_setting('max_connections') AS integer) - CAST(current_setting('superuser_reserved_connections') AS integer),
  coalesce((SELECT rolconnlimit FROM pg_roles WHERE rolname = session_user), 0),
  coalesce((SELECT datconnlimit FROM pg_database WHERE datname = current_database()), 0)`,
	dialect.MySQL: `SELECT concat_ws(' ', @@hostname, @@port, @@server_id), current_user(), coalesce(database(), ''), '', 0, @@max_connections, @@max_user_connections, 0`,
}

// Server asks the server of db who it is. On SQLite it returns the zero value.
func (d Schema) Server(ctx context.Context, db *sql.DB) (s Server, _ error) {
	if !d.Shared() {
		return s, nil
	}
	conn, err := db.Conn(ctx)
	if err != nil {
		return s, fmt.Errorf("identify the server: %w", err)
	}
	defer func() { _ = conn.Close() }() // nothing was written
	var id, user, database, schema string
	var process int64
	var limits [3]int
	if err := conn.QueryRowContext(ctx, askServer[d.Name()]).Scan(&id, &user, &database, &schema, &process, &limits[0], &limits[1], &limits[2]); err != nil {
		return s, fmt.Errorf("identify the server: %w", err)
	}
	s.Schema = fmt.Sprintf("%s %q %q", id, database, schema)
	for i, of := range []string{"the server", fmt.Sprintf("the user %q", user), fmt.Sprintf("the database %q", database)} {
		if limits[i] > 0 {
			s.Limits = append(s.Limits, Limit{ID: id, Of: of, Connections: limits[i]})
		}
	}
	// A pooler gives its clients process ids of its own, because their server process changes.
	err = conn.Raw(func(raw any) error {
		if c, ok := raw.(interface{ Conn() *pgx.Conn }); ok {
			s.Pooled = int64(c.Conn().PgConn().PID()) != process
		}
		return nil
	})
	return s, err
}
