package sagastore

import (
	"context"
	"database/sql"
)

// identity tells databases apart by their names, and by when their tables were created. It does not
// name the server, because two addresses or two nodes of a cluster may lead to one database.
const identity = `SELECT {postgres current_database()}{mysql database()}{sqlite (SELECT file FROM pragma_database_list WHERE name = 'main')},
  coalesce({micros min(applied_at)}, 0) FROM seambus_migrations`

// Differ reports whether two pools lead to different databases or schemas.
func Differ(ctx context.Context, a, b *sql.DB) (bool, error) {
	var found [2]struct {
		name    string
		created int64
	}
	for i, db := range []*sql.DB{a, b} {
		s, err := For(db)
		if err == nil {
			err = s.run.Row(ctx, db, identity).Scan(&found[i].name, &found[i].created)
		}
		if err != nil {
			return false, err
		}
	}
	return found[0] != found[1], nil
}
