package outbox_test

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
)

// sqlxTx embeds *sql.Tx, like sqlx.Tx and bun.Tx.
type sqlxTx struct{ *sql.Tx }

// connPool has the methods of gorm.ConnPool. A GORM transaction has such a value in
// tx.Statement.ConnPool.
type connPool interface {
	PrepareContext(ctx context.Context, query string) (*sql.Stmt, error)
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
}

func TestRecordAcceptsTransactionsOfOtherLibraries(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	inTx := func(wrap func(*sql.Tx) outbox.Execer) func(*testing.T, *sql.DB) (outbox.Execer, func(end string)) {
		return func(t *testing.T, db *sql.DB) (outbox.Execer, func(string)) {
			tx := begin(t, db)
			return wrap(tx), func(end string) {
				check(t, map[string]func() error{"COMMIT": tx.Commit, "ROLLBACK": tx.Rollback}[end]())
			}
		}
	}
	ways := map[string]func(*testing.T, *sql.DB) (outbox.Execer, func(end string)){
		"Tx":   inTx(func(tx *sql.Tx) outbox.Execer { return tx }),
		"sqlx": inTx(func(tx *sql.Tx) outbox.Execer { return sqlxTx{tx} }),
		"gorm": inTx(func(tx *sql.Tx) outbox.Execer { return connPool(tx) }),
		"Conn": func(t *testing.T, db *sql.DB) (outbox.Execer, func(string)) {
			conn, err := db.Conn(ctx)
			check(t, err)
			run := func(text string) {
				_, err := conn.ExecContext(ctx, text)
				check(t, err)
			}
			run("BEGIN")
			return conn, func(end string) {
				run(end)
				check(t, conn.Close())
			}
		},
	}
	eachDialect(t, func(t *testing.T, db *sql.DB) {
		f := newFake()
		box := newBox(t, db, f)
		start(t, ctx, box)
		sent := 0
		for name, way := range ways {
			if name == "Conn" && box.Dialect() == "mysql" { // its connection cannot see the commit coming
				x, finish := way(t, db)
				if err := box.Record(ctx, x, notes, note{Key: "a"}); !strings.Contains(fmt.Sprint(err), "begin it with BeginTx") {
					t.Errorf("got %v, want a refusal", err)
				}
				finish("ROLLBACK")
				continue
			}
			for _, end := range []string{"ROLLBACK", "COMMIT"} {
				x, finish := way(t, db)
				check(t, box.Record(ctx, x, notes, note{Key: "a", ID: name}, note{Key: "a", ID: name + " 2"}))
				finish(end)
			}
			sent += 2
			f.await(t, sent)
		}
		await.That(t, "all are marked", func() bool { return count(t, db, "state = 3") == sent })
		if got := len(f.all()); got != sent {
			t.Errorf("%d were sent, want %d", got, sent)
		}
	})
}

func TestRecordOfNoneAndOfVeryMany(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.Long(t)
	t.Parallel()
	const many = 10_000
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetOutbox)
		f := newFake()
		box := newBox(t, db, f)
		tx := begin(t, db)
		check(t, box.Record(t.Context(), tx, notes))
		check(t, box.Record(t.Context(), tx, notes, keyed("a", many)...))
		check(t, box.Record(t.Context(), tx, notes, keyed("a", many)...)) // the same ids again
		check(t, tx.Commit())
		if got := box.Stats().Recorded; got != many {
			t.Errorf("recorded %d, want %d", got, many)
		}
		start(t, t.Context(), box)
		f.await(t, many)
		for i, s := range f.all() {
			if want := fmt.Sprint("a-", i+1); s.id != want {
				t.Fatalf("%s came where %s belongs", s.id, want)
			}
		}
	})
}
