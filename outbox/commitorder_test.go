package outbox_test

import (
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
)

const (
	lockThing = `UPDATE things SET n = n + 1`
	// foreignNote is the INSERT of another program, for a key and a number.
	foreignNote = `INSERT INTO seambus_outbox (event_id, topic, type, partition_key, payload)
VALUES ('%[1]s-%[2]d', 'notes', 'note.taken', '%[1]s', '{"key":"%[1]s","n":%[2]d}')`
)

func run(tb testing.TB, x outbox.Execer, statements ...string) {
	tb.Helper()
	for _, text := range statements {
		_, err := x.ExecContext(tb.Context(), text)
		check(tb, err)
	}
}

// withThing returns an outbox without a relay, and a table with one row to lock.
func withThing(t *testing.T, d dialecttest.Database) (*sql.DB, *outbox.Outbox, *fake) {
	t.Helper()
	db, f := d.Migrated(t, dialect.SetOutbox), newFake()
	run(t, db, `CREATE TABLE things (n integer)`, `INSERT INTO things VALUES (0)`)
	return db, newBox(t, db, f), f
}

func numbered(key string, n int) note { return note{Key: key, N: n, ID: fmt.Sprint(key, "-", n)} }

// A transaction records the events from number 2 on. Another one then changes the row, records event 1 and
// commits. Only then does the first one change the row. The relay starts last, so it sees all rows at once.
func TestEventsOfAKeyArePublishedInTheOrderOfTheirCommits(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db, box, f := withThing(t, d)
		add := func(tx *sql.Tx, key string, numbers ...int) {
			for _, n := range numbers {
				check(t, box.Record(t.Context(), tx, notes, numbered(key, n)))
			}
		}
		plain := func(tx *sql.Tx, key string) { add(tx, key, 2, 3) }
		ways := map[string]struct {
			level  sql.IsolationLevel
			last   int
			record func(tx *sql.Tx, key string)
		}{
			"committed":    {sql.LevelReadCommitted, 3, plain},
			"repeatable":   {sql.LevelRepeatableRead, 3, plain},
			"serializable": {sql.LevelSerializable, 3, plain},
			"bulk": {sql.LevelDefault, 120, func(tx *sql.Tx, key string) {
				check(t, box.Record(t.Context(), tx, notes, keyed(key, 120)[1:]...))
			}},
			"savepoints": {sql.LevelDefault, 4, func(tx *sql.Tx, key string) {
				add(tx, key, 2)
				run(t, tx, `SAVEPOINT kept`)
				add(tx, key, 3)
				run(t, tx, `RELEASE SAVEPOINT kept`, `/* a comment */ SAVEPOINT undone`)
				add(tx, key, 99)
				run(t, tx, `rollback to savepoint UNDONE`)
				add(tx, key, 4)
			}},
			"statements": {sql.LevelDefault, 3, func(tx *sql.Tx, key string) {
				plain(tx, key)
				run(t, tx, "-- name: Find; :one\nSELECT 'a;b', 'it''s; fine';", `CREATE TEMPORARY TABLE scratch (n integer)`)
				if d.Name == dialect.MySQL {
					run(t, tx, `SET SESSION innodb_lock_wait_timeout = 40`, `SELECT 'a\';b'`)
				}
			}},
		}
		total := 0
		for key, way := range ways {
			late, err := db.BeginTx(t.Context(), &sql.TxOptions{Isolation: way.level})
			check(t, err)
			t.Cleanup(func() { _ = late.Rollback() })
			way.record(late, key)
			check(t, box.InTx(t.Context(), func(tx *sql.Tx) error {
				run(t, tx, `SELECT n FROM things FOR UPDATE`)
				add(tx, key, 1)
				return nil
			}))
			run(t, late, lockThing)
			check(t, late.Commit())
			total += way.last
		}
		start(t, t.Context(), box)
		f.await(t, total)
		for key, way := range ways {
			wantOrder(t, perKey(f.all())[key], key, way.last)
		}
	})
}

// Half of the writers record before they lock the row. The row's counter gives the order of the commits.
func TestConcurrentWritersOfOneRowKeepTheOrderOfTheirCommits(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		const writers, each = 6, 20
		_, box, f := withThing(t, d)
		start(t, t.Context(), box)
		var committed [writers * each]string
		var wg sync.WaitGroup
		for writer := range writers {
			wg.Go(func() {
				for i := range each {
					e, place := numbered("a", writer*each+i), 0
					err := box.InTx(t.Context(), func(tx *sql.Tx) error {
						change := func() error {
							_, err := tx.ExecContext(t.Context(), lockThing)
							return errors.Join(err, tx.QueryRowContext(t.Context(), `SELECT n - 1 FROM things`).Scan(&place))
						}
						if writer%2 == 0 {
							return errors.Join(change(), box.Record(t.Context(), tx, notes, e))
						}
						return errors.Join(box.Record(t.Context(), tx, notes, e), change())
					})
					if err != nil {
						t.Error(err)
						return
					}
					committed[place] = e.ID
				}
			})
		}
		wg.Wait()
		f.await(t, len(committed))
		if got, want := strings.Join(f.ids(), " "), strings.Join(committed[:], " "); got != want {
			t.Errorf("published %s\ncommitted %s", got, want)
		}
	})
}

func TestOnPostgresRowsOfOtherProgramsKeepTheOrderOfTheirCommits(t *testing.T) {
	t.Parallel()
	db, box, f := withThing(t, dialecttest.Postgres(t))
	late := begin(t, db)
	run(t, late, fmt.Sprintf(foreignNote, "a", 2))
	run(t, db, fmt.Sprintf(foreignNote, "a", 1))
	check(t, late.Commit())
	start(t, t.Context(), box)
	f.await(t, 2)
	wantOrder(t, perKey(f.all())["a"], "a", 2)
}
