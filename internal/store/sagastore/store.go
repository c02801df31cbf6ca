package sagastore

import (
	"context"
	"database/sql"
	"slices"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// Store reads and deletes the instances of all sagas in a database.
type Store struct {
	db  *sql.DB
	run *dbpool.Runner
}

// New returns the store in db. It does not check that the table exists.
func New(db *sql.DB, d dialect.Dialect) *Store {
	return &Store{db: db, run: dbpool.NewRunner(db, d, "").Within(dbpool.Patience)}
}

// For is [New] for a caller that does not know the dialect.
func For(db *sql.DB) (*Store, error) {
	d, err := dialect.For(db)
	if err != nil {
		return nil, err
	}
	return New(db, d), nil
}

const (
	selectAll = `SELECT ` + content + `, saga, id, {micros created_at}, {micros updated_at}, {micros due_at} FROM seambus_sagas `
	// PostgreSQL searches an index for the current time only if that is a subquery.
	isDue    = `status = $1 AND due_at <= {postgres (SELECT }{now}{postgres )}`
	firstDue = `{index seambus_sagas_due} WHERE ` + isDue + ` ORDER BY due_at LIMIT $2`
	byKey    = ` WHERE id = $1 AND saga = $2`
	deleteIt = `DELETE FROM seambus_sagas` + byKey
)

func scanAll(rows *sql.Rows) (i Instance, err error) {
	var created, updated, due int64
	err = i.scan(rows.Scan, &i.Saga, &i.ID, &created, &updated, &due)
	i.Created, i.Updated, i.Due = dialect.Time(created), dialect.Time(updated), dialect.Time(due)
	return i, err
}

// ByID returns the instances with this id, at most one for each saga.
func (s *Store) ByID(ctx context.Context, id string) ([]Instance, error) {
	return dbpool.Collect(ctx, s.run, s.db, scanAll, selectAll+`WHERE id = $1 ORDER BY saga`, id)
}

// Overdue returns at most limit instances that are open or waiting for too long, by their due time.
func (s *Store) Overdue(ctx context.Context, limit int) (all []Instance, _ error) {
	for _, status := range []Status{Waiting, Open} {
		found, err := dbpool.Collect(ctx, s.run, s.db, scanAll, selectAll+firstDue, string(status), limit)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	slices.SortStableFunc(all, func(a, b Instance) int { return a.Due.Compare(b.Due) })
	return all[:min(len(all), limit)], nil
}

// Delete deletes an instance, and returns 1 if it existed. Its deadlines then have no effect.
func (s *Store) Delete(ctx context.Context, x dialect.Execer, saga, id string) (int64, error) {
	return s.run.Exec(ctx, x, deleteIt, id, saga)
}

// Sweep deletes about limit instances that have finished or never started, and whose time is over. It
// returns their number. It does nothing for a user without rights on the table, because most programs
// have no sagas.
func (s *Store) Sweep(ctx context.Context, limit int) (int64, error) {
	n, err := s.sweepFinished(ctx, limit)
	if dialect.TroubleOf(err).HidesTable() {
		return 0, nil
	}
	if err != nil || n > 0 {
		return n, err
	}
	return s.expire(ctx, limit)
}

func (s *Store) sweepFinished(ctx context.Context, limit int) (n int64, _ error) {
	const over = isDue + ` AND NOT (` + hasEarly + `)`
	ids, err := dbpool.Collect(ctx, s.run, s.db, dbpool.Column[string],
		`SELECT id FROM seambus_sagas {index seambus_sagas_due} WHERE `+over+` ORDER BY due_at LIMIT $2`, string(Finished), limit)
	if err != nil || ids == nil {
		return 0, err
	}
	q := &dialect.Query{Args: []any{string(Finished)}}
	q.Add(`DELETE {mysql s} FROM seambus_sagas {mysql s FORCE INDEX (PRIMARY)} WHERE ` + over + ` AND `)
	q.In(`id`, ids)
	err = s.run.Pool.Short(ctx, func(ctx context.Context, tx dialect.Querier) (err error) { // READ COMMITTED locks no gaps
		n, err = s.run.Exec(ctx, tx, q.String(), q.Args...)
		return err
	})
	return n, err
}
