package watchstore

import (
	"context"
	"database/sql"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
)

// searchRows is how many copies one statement of a sweep or search reads.
const searchRows = 1000

// firstSweepRows is how many copies a sweep reads first. Until it finds a young one, each statement reads four
// times as many. So a sweep reads few more copies than it deletes.
const firstSweepRows = 4

// oldCopies returns the last old one of the next copies, and how many of them are not young. A copy from the
// future is not young, or a clock that was wrong once would stop the topic's sweep.
const oldCopies = `SELECT coalesce(max(CASE WHEN w.copied_at < {ago $5} THEN w.position END), 0), count(*)
FROM (SELECT position, copied_at FROM seambus_watch` + ofTopic + ` AND position > $3 ORDER BY position LIMIT $4) w
WHERE w.copied_at < {ago $5} OR w.copied_at > {now}`

// Sweep deletes the copies that are older than [Retention], also of topics that are no longer watched.
func (s *Store) Sweep(ctx context.Context) error {
	return s.eachTopic(ctx, func(t Topic) error {
		for from, rows := int64(0), firstSweepRows; ; rows = min(4*rows, searchRows) {
			var last int64
			var notYoung int
			err := s.Row(ctx, s.db, oldCopies, t.Group, t.Name, from, rows, Retention.Microseconds()).Scan(&last, &notYoung)
			if err == nil && last > 0 {
				err = s.Delete(ctx, t, from+1, last)
				from = last
			}
			onlyFuture := last == 0 && rows == searchRows
			if err != nil || notYoung < rows || onlyFuture {
				return err
			}
		}
	})
}

// Delete deletes the copies from one position to another, both included.
func (s *Store) Delete(ctx context.Context, t Topic, first, last int64) error {
	return s.Pool.Short(ctx, func(ctx context.Context, tx dialect.Querier) error {
		_, err := s.Exec(ctx, tx, `DELETE FROM seambus_watch`+ofTopic+` AND position >= $3 AND position <= $4`, t.Group, t.Name, first, last)
		return err
	})
}

func (s *Store) eachTopic(ctx context.Context, fn func(Topic) error) error {
	var all []Topic
	err := s.Rows(ctx, s.db, func(r *sql.Rows) error {
		var t Topic
		err := r.Scan(&t.Group, &t.Name)
		all = append(all, t)
		return err
	}, `SELECT grp, topic FROM seambus_watch_ends`)
	for i := 0; err == nil && i < len(all); i++ {
		err = fn(all[i])
	}
	return err
}

// Find returns the store of a database, or nil if the database has no tables for watchers.
func Find(ctx context.Context, db *sql.DB) (*Store, error) {
	s, err := newStore(db)
	if err != nil {
		return nil, err
	}
	if version, err := dbschema.Of(s.Dialect).Applied(ctx, db, dialect.SetWatch, dialect.DefaultPrefix); err != nil || version == 0 {
		return nil, err
	}
	return s, nil
}

func newStore(db *sql.DB) (*Store, error) {
	d, err := dialect.For(db)
	if err != nil {
		return nil, err
	}
	return &Store{dbpool.NewRunner(db, d, dialect.DefaultPrefix).Within(dbpool.Patience), db}, nil
}

// EachEvent calls fn for each copy. It reads no payload.
func (s *Store) EachEvent(ctx context.Context, fn func(t Topic, position int64, e Event)) error {
	return s.eachTopic(ctx, func(t Topic) (err error) {
		var position int64
		for read := searchRows; err == nil && read == searchRows; {
			read = 0
			err = s.Rows(ctx, s.db, func(r *sql.Rows) error {
				var header []byte
				var c Copy
				if err := r.Scan(&position, &header); err != nil {
					return err
				}
				if err := c.readHeader(header); err != nil {
					return err
				}
				read++
				fn(t, position, c.Event)
				return nil
			}, `SELECT position, header FROM seambus_watch`+ofTopic+` AND position > $3 ORDER BY position LIMIT $4`, t.Group, t.Name, position, searchRows)
		}
		return err
	})
}
