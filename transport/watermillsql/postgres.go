package watermillsql

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/google/uuid"
)

// guessesTypes reports whether the driver sends each []byte as bytea, whatever its column is. pgx does
// so in the modes that work behind PgBouncer. Watermill passes bytes for its JSON columns too.
func guessesTypes(ctx context.Context, db *sql.DB) (bool, error) {
	const sent = "a"
	var got string
	if err := db.QueryRowContext(ctx, `SELECT $1::text`, []byte(sent)).Scan(&got); err != nil {
		return false, fmt.Errorf("detect how the driver sends bytes: %w", err)
	}
	return got != sent, nil
}

// execPrepared makes the server tell the types of the arguments. The statement ends before its
// transaction, because a connection pooler then gives the session to another client.
func execPrepared(ctx context.Context, tx *sql.Tx, query string, args []any) (sql.Result, error) {
	// pgx names a statement by its text. If a cancelled call leaves one behind, no later name is taken.
	statement, err := tx.PrepareContext(ctx, "/* "+uuid.NewString()+" */ "+query)
	if err != nil {
		return nil, err
	}
	result, err := statement.ExecContext(ctx, args...)
	return result, errors.Join(err, statement.Close())
}
