package outbox_test

import (
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
)

func TestOnMySQLRecordRefusesOnlyATransactionThatCannotKeepTheOrder(t *testing.T) {
	t.Parallel()
	d, ctx := dialecttest.MySQL(t), t.Context()
	db, box, _ := withThing(t, d)
	plain, err := sql.Open("mysql", d.DSN)
	check(t, err)
	defer plain.Close()
	opened, err := outbox.OpenMySQL(strings.Replace(d.DSN, "interpolateParams=true", "interpolateParams=false", 1))
	check(t, err)
	defer opened.Close()
	conn, err := opened.Conn(ctx)
	check(t, err)
	defer conn.Close()
	optional := newBox(t, plain, newFake(), outbox.WithOptionalTx())

	for _, box := range []*outbox.Outbox{box, optional} {
		tx := begin(t, plain)
		if err := box.Record(ctx, tx, notes, note{Key: "a"}); err == nil || !strings.Contains(err.Error(), "outbox.OpenMySQL(dsn)") {
			t.Errorf("a pool of sql.Open: got %v, want the line to change", err)
		}
		check(t, tx.Rollback())
	}
	if err := box.Record(ctx, conn, notes, note{Key: "a"}); err == nil || !strings.Contains(err.Error(), "BeginTx") {
		t.Errorf("a connection: got %v, want the call to use", err)
	}

	keyless, scheduled, keyed := begin(t, plain), begin(t, plain), begin(t, opened)
	check(t, errors.Join(box.Record(ctx, keyless, notes, note{}), keyless.Commit()))
	check(t, errors.Join(box.RecordAt(ctx, scheduled, notes, inAnHour(), note{Key: "a"}), scheduled.Commit()))
	check(t, errors.Join(box.Record(ctx, keyed, notes, note{Key: "a"}), keyed.Commit()))
	check(t, optional.Record(ctx, plain, notes, note{Key: "a"}))
	check(t, optional.Record(ctx, conn, notes, note{Key: "a"}))
	if n := count(t, db, "true"); n != 4 {
		t.Errorf("%d events are stored, want the 4 that were accepted", n)
	}
}

func TestOnMySQLTheCommitReturnsErrIDUsedAndRollsBack(t *testing.T) {
	t.Parallel()
	db, box, _ := withThing(t, dialecttest.MySQL(t))
	first := note{Key: "a", N: 1, ID: "x"}
	record(t, box, first)
	own := func(fn func(*sql.Tx) error) error {
		tx := begin(t, db)
		check(t, fn(tx))
		return tx.Commit()
	}
	for _, inTx := range []func(func(*sql.Tx) error) error{own, func(fn func(*sql.Tx) error) error { return box.InTx(t.Context(), fn) }} {
		err := inTx(func(tx *sql.Tx) error {
			run(t, tx, lockThing)
			return box.Record(t.Context(), tx, notes, note{Key: "b"}, note{Key: "a", N: 2, ID: "x"})
		})
		if !errors.Is(err, outbox.ErrIDUsed) {
			t.Errorf("got %v, want ErrIDUsed", err)
		}
		check(t, inTx(func(tx *sql.Tx) error { return box.Record(t.Context(), tx, notes, first) }))
	}
	if n := count(t, db, "(SELECT n FROM things) = 0"); n != 1 {
		t.Errorf("got %d, want one event, and no change", n)
	}
}

func TestOnMySQLAnIgnoredDeadlockPublishesNothing(t *testing.T) {
	t.Parallel()
	db, box, _ := withThing(t, dialecttest.MySQL(t))
	dialecttest.Deadlocks(t, db)
	tx := begin(t, db)
	check(t, box.Record(t.Context(), tx, notes, note{Key: "a"}))
	if err := dialecttest.LoseDeadlock(t, db, tx); dialect.TroubleOf(err) != dialect.Deadlock {
		t.Fatalf("got %v, want a deadlock", err)
	}
	run(t, tx, `SELECT 1`)
	if err := tx.Commit(); !errors.Is(err, dbpool.ErrRolledBack) || count(t, db, "true") != 0 {
		t.Errorf("got %v and %d events, want ErrRolledBack and none", err, count(t, db, "true"))
	}
}

func TestOnMySQLEventsShareTheFateOfTheirTransaction(t *testing.T) {
	t.Parallel()
	db, box, _ := withThing(t, dialecttest.MySQL(t))
	run(t, db, `CREATE PROCEDURE nothing() DO 1`, `CREATE PROCEDURE back() ROLLBACK TO p`)
	for key, c := range map[string]struct {
		statements []string
		stored     int
		fails      bool
	}{
		"failed statement":      {[]string{`SELECT unknown FROM things`, `ROLLBACK TO unknown`}, 1, false},
		"commit as text":        {[]string{`COMMIT`, `ROLLBACK`}, 1, false},
		"rollback as text":      {[]string{`ROLLBACK`}, 0, false},
		"written and undone":    {[]string{`SAVEPOINT p`, `CALL nothing()`, `ROLLBACK TO p`}, 1, false},
		"undone by a procedure": {[]string{`SAVEPOINT p`, `CALL back()`}, 0, true},
	} {
		for _, prepared := range []bool{false, true} {
			key := fmt.Sprint(key, ", prepared: ", prepared)
			tx := begin(t, db)
			check(t, box.Record(t.Context(), tx, notes, note{Key: key}))
			for _, text := range c.statements {
				if !prepared || text == `SAVEPOINT p` { // MySQL cannot prepare it
					_, _ = tx.ExecContext(t.Context(), text)
				} else if stmt, err := tx.PrepareContext(t.Context(), text); err == nil {
					_, _ = stmt.ExecContext(t.Context())
					check(t, stmt.Close())
				}
			}
			err := tx.Commit()
			if n := count(t, db, "partition_key = '"+key+"'"); n != c.stored || (err != nil) != c.fails {
				t.Errorf("%s: %d events are stored, and the commit returns %v", key, n, err)
			}
		}
	}
}
