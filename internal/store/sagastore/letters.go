package sagastore

import (
	"context"
	"database/sql"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// Letters counts the dead letters of an instance.
type Letters struct {
	Saga, ID string
	Count    int
}

// DeadLetters counts the dead letters of the instances with these ids, in one query. A saga's name is
// its group, and a letter belongs to the instance whose id is its partition key. Only the saga's
// code can tell the instance of a letter with another key. The result also has groups that are not
// sagas.
func (s *Store) DeadLetters(ctx context.Context, ids []string) ([]Letters, error) {
	if len(ids) == 0 {
		return nil, nil
	}
	q := new(dialect.Query)
	q.Add(`SELECT grp, partition_key, count(*) FROM seambus_parked {index seambus_parked_key} WHERE state = 'dead' AND `)
	q.In(`partition_key`, ids)
	q.Add(` GROUP BY partition_key, grp`)
	return dbpool.Collect(ctx, s.run, s.db, scanLetters, q.String(), q.Args...)
}

func scanLetters(rows *sql.Rows) (l Letters, _ error) {
	err := rows.Scan(&l.Saga, &l.ID, &l.Count)
	return l, err
}
