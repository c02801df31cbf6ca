package sagastore

import (
	"context"
	"database/sql"
	"encoding/json"
	"slices"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// idsAtOnce is how many instances one statement reads.
const idsAtOnce = 500

// DeadlineReader reads the deadlines of one saga outside the transactions of its handlers.
type DeadlineReader struct {
	db   *sql.DB
	run  *dbpool.Runner
	saga string
}

// NewDeadlineReader returns the reader for a saga. It runs no statement.
func NewDeadlineReader(db *sql.DB, d dialect.Dialect, saga string) *DeadlineReader {
	return &DeadlineReader{db: db, run: dbpool.NewRunner(db, d, dialect.DefaultPrefix).Within(dbpool.Patience), saga: saga}
}

// Tokens returns the tokens of the instances' deadlines, by instance ID and deadline name.
func (r *DeadlineReader) Tokens(ctx context.Context, ids []string) (map[string]map[string]string, error) {
	tokens := make(map[string]map[string]string, len(ids))
	scan := func(rows *sql.Rows) error {
		var id string
		var text []byte
		if err := rows.Scan(&id, &text); err != nil {
			return err
		}
		var details struct {
			Deadlines map[string]Deadline `json:"deadlines"`
		}
		_ = json.Unmarshal(text, &details) // the instance's next step reports an unreadable row
		tokens[id] = make(map[string]string)
		for name, d := range details.Deadlines {
			tokens[id][name] = d.Token
		}
		return nil
	}
	for set := range slices.Chunk(ids, idsAtOnce) {
		q := new(dialect.Query)
		q.Add(`SELECT id, details FROM seambus_sagas WHERE saga = ? AND `, r.saga)
		q.In(`id`, set)
		if err := r.run.Rows(ctx, r.db, scan, q.String(), q.Args...); err != nil {
			return nil, err
		}
	}
	return tokens, nil
}
