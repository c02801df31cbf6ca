package exchange_test

import (
	"bufio"
	"database/sql"
	"fmt"
	"io"
	"os/exec"
	"testing"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// This version migrates the tables while a process of the release runs. Then the rollout is
// taken back, and the release finishes the work. Each event takes effect once and in order.
// Meanwhile both record requests, follow-up events and the runs of a schedule.
func TestReleasedProgramRunsBesideThisVersion(t *testing.T) {
	testlevel.All(t)
	t.Parallel()
	released, current := buildRelease(t, "rollout"), build(t, ".", "rollout")
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) { rollOutAndBack(t, d, released, current) })
}

func rollOutAndBack(t *testing.T, d dialecttest.Database, released, current string) {
	db := d.Open(t)
	execute(t, db, `CREATE TABLE effects (name VARCHAR(16) PRIMARY KEY, digits BIGINT NOT NULL DEFAULT 0)`)
	execute(t, db, `INSERT INTO effects (name) VALUES ('a'), ('b'), ('scheduled')`) // key c is held behind a dead letter
	execute(t, db, `CREATE TABLE receipts (kind VARCHAR(16), name VARCHAR(64))`)
	digits := 0
	record := func(p *process) {
		t.Helper()
		n := digits%10 + 1
		digits = 10*digits + n
		_, err := fmt.Fprintln(p.in, n)
		check(t, err)
		wantLines(t, p.out, "recorded")
		awaitEffects(t, db, digits, "a", "b", "scheduled")
		awaitOneMore(t, db, `receipts WHERE kind = 'follow-up'`)
		awaitOneMore(t, db, `seambus_outbox WHERE partition_key = 'run'`)
	}

	old := start(t, released, d, "busy")
	record(old)
	next := start(t, current, d, "busy")
	record(old)
	record(next)
	next.stop(t)
	record(old) // alone, with the connections that it had before the migration
	old.stop(t)

	next = start(t, current, d, "busy")
	record(next) // alone, so this version surely writes a row of each kind
	next.stop(t)

	execute(t, db, `INSERT INTO effects (name) VALUES ('c')`)
	in, err := inbox.New(db)
	check(t, err)
	_, err = in.Redrive(t.Context(), inbox.Order{Filter: inbox.Filter{Key: "c"}, By: "ann", Why: "the key has a row now"})
	check(t, err)
	old = start(t, released, d, "busy")
	record(old)
	awaitEffects(t, db, digits, "c")
	old.stop(t)

	old = start(t, released, d)
	awaitEachSignalOnce(t, db)
	old.stop(t)
	wantErasedEventsDropped(t, released, d, db, digits)
}

func countRows(t *testing.T, db *sql.DB, rows string) (n int) {
	t.Helper()
	check(t, db.QueryRowContext(t.Context(), `SELECT count(*) FROM `+rows).Scan(&n))
	return n
}

func awaitOneMore(t *testing.T, db *sql.DB, rows string) {
	t.Helper()
	before := countRows(t, db, rows)
	await.That(t, "one more row in "+rows, func() bool { return countRows(t, db, rows) > before })
}

// awaitEachSignalOnce waits until each request and each run has taken effect, and has a follow-up event
// that has taken effect. The name of a run is its due time, so no name may come twice.
func awaitEachSignalOnce(t *testing.T, db *sql.DB) {
	t.Helper()
	causes := countRows(t, db, `seambus_outbox WHERE partition_key IN ('request', 'run')`)
	await.Success(t, "each signal has taken effect once", func() error {
		handled := countRows(t, db, `receipts WHERE kind <> 'follow-up'`)
		followUps := countRows(t, db, `receipts WHERE kind = 'follow-up'`)
		twice := countRows(t, db, `(SELECT name FROM receipts GROUP BY kind, name HAVING count(*) > 1) AS twice`)
		if handled != causes || followUps != causes || twice > 0 {
			return fmt.Errorf("%d recorded, %d handled, %d follow-up events, %d twice", causes, handled, followUps, twice)
		}
		return nil
	})
}

// process is a running program of testdata/rollout.
type process struct {
	cmd *exec.Cmd
	in  io.WriteCloser
	out *bufio.Scanner
}

func start(t *testing.T, program string, d dialecttest.Database, args ...string) *process {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, append([]string{d.Driver, d.DSN}, args...)...)
	cmd.Stderr = t.Output()
	in, err := cmd.StdinPipe()
	check(t, err)
	out, err := cmd.StdoutPipe()
	check(t, err)
	check(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // after a failure, the end of the context kills the process
	p := &process{cmd, in, bufio.NewScanner(out)}
	wantLines(t, p.out, "ready")
	return p
}

func (p *process) stop(t *testing.T) {
	t.Helper()
	check(t, p.in.Close())
	check(t, p.cmd.Wait())
}

// awaitEffects waits until the digits of want are the numbers of the handled events of each key.
func awaitEffects(t *testing.T, db *sql.DB, want int, keys ...string) {
	t.Helper()
	for _, key := range keys {
		await.Success(t, "the events of key "+key+" are handled", func() error {
			var got int
			err := db.QueryRowContext(t.Context(), `SELECT digits FROM effects WHERE name = '`+key+`'`).Scan(&got)
			if err == nil && got != want {
				err = fmt.Errorf("got %d, want %d", got, want)
			}
			return err
		})
	}
}

func execute(t *testing.T, db *sql.DB, statement string) {
	t.Helper()
	_, err := db.ExecContext(t.Context(), statement)
	check(t, err)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
