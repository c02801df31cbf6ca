package pglisten_test

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/stdlib"
	"go.uber.org/goleak"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/pglisten"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const ready = "(ready)"

// running is a listener on a channel of its own. It blocks until the test takes each call.
type running struct {
	channel string
	calls   chan string // payloads, and ready
	ended   chan error
	stop    func() // waits for Run
}

func start(t *testing.T, db *sql.DB, requested bool) *running {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	r := &running{channel: rand.Text(), calls: make(chan string), ended: make(chan error, 1)}
	call := func(text string) {
		select {
		case r.calls <- text:
		case <-ctx.Done():
		}
	}
	l := pglisten.Listener{DB: db, Patience: dbpool.Patience, Channel: r.channel, Requested: requested, Ready: func() { call(ready) }, Notified: call}
	var run sync.WaitGroup
	run.Go(func() { r.ended <- l.Run(ctx) })
	r.stop = func() {
		cancel()
		run.Wait()
	}
	t.Cleanup(r.stop)
	return r
}

func (r *running) want(t *testing.T, want string) *running {
	t.Helper()
	if got := await.Receive(t, "the listener gets "+want, r.calls); got != want {
		t.Fatalf("the listener got %q, want %q", got, want)
	}
	return r
}

func (r *running) wantError(t *testing.T, want error) {
	t.Helper()
	if err := await.Receive(t, "the listener ends", r.ended); !errors.Is(err, want) {
		t.Fatalf("got %v, want %v", err, want)
	}
}

func (r *running) notify(t *testing.T, db *sql.DB, payload string) *running {
	t.Helper()
	_, err := db.ExecContext(t.Context(), `SELECT pg_notify($1, $2)`, r.channel, payload)
	check(t, err)
	return r
}

// backend returns the process of the server that listens for r, or zero.
func (r *running) backend(t *testing.T, db *sql.DB) (pid int) {
	t.Helper()
	check(t, db.QueryRowContext(t.Context(), `SELECT coalesce(min(pid), 0) FROM pg_stat_activity WHERE query LIKE $1`, "LISTEN%"+r.channel+"%").Scan(&pid))
	return pid
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestListenersComeAndGoOnOneConnection(t *testing.T) {
	t.Parallel()
	db := dialecttest.Postgres(t).Open(t)
	first := start(t, db, false).want(t, ready)
	pid := first.backend(t, db)
	second := start(t, db, false).want(t, ready)
	second.notify(t, db, "b").want(t, "b")
	first.notify(t, db, "a").want(t, "a")
	if kept, used := dbpool.ConnectionsOf(db).Kept(), db.Stats().InUse; kept != 1 || used != 1 {
		t.Fatalf("%d connections are kept and %d are in use, want 1", kept, used)
	}

	first.stop()
	await.That(t, "the first channel is dropped", func() bool { return first.backend(t, db) == 0 && second.backend(t, db) == pid })
	second.notify(t, db, "c").want(t, "c")
	second.stop()
	if kept, used := dbpool.ConnectionsOf(db).Kept(), db.Stats().InUse; kept != 0 || used != 0 {
		t.Errorf("%d connections are kept and %d are in use after the last listener", kept, used)
	}
}

func TestSlowListenerDelaysNoOtherAndLearnsOfItsLoss(t *testing.T) {
	t.Parallel()
	db := dialecttest.Postgres(t).Open(t)
	slow, quick := start(t, db, false).want(t, ready), start(t, db, false).want(t, ready)
	_, err := db.ExecContext(t.Context(), `SELECT pg_notify($1, n::text) FROM generate_series(1, 1000) n`, slow.channel)
	check(t, err)
	quick.notify(t, db, "a").want(t, "a")
	for got := ""; got != ready; {
		got = await.Receive(t, "the slow listener is ready again", slow.calls)
	}
}

func TestEachListenerLearnsOfALostConnection(t *testing.T) {
	t.Parallel()
	db := dialecttest.Postgres(t).Open(t)
	first, second := start(t, db, false).want(t, ready), start(t, db, false).want(t, ready)
	_, err := db.ExecContext(t.Context(), `SELECT pg_terminate_backend($1)`, first.backend(t, db))
	check(t, err)
	for _, r := range []*running{first, second} {
		if err := await.Receive(t, "the listener ends", r.ended); err == nil {
			t.Error("Run returned no error")
		}
	}
	start(t, db, false).want(t, ready).notify(t, db, "a").want(t, "a")
}

func TestEachListenerIsReadyAgainOnANewConnection(t *testing.T) {
	t.Parallel()
	db := dialecttest.Postgres(t).Open(t)
	dbpool.NoteLifetime(db, 1)
	first, second := start(t, db, false).want(t, ready), start(t, db, false).want(t, ready)
	first.want(t, ready)
	second.want(t, ready)
}

func TestListenerLeavesThreeConnectionsForStatements(t *testing.T) {
	t.Parallel()
	db := dialecttest.Postgres(t).Open(t)
	db.SetMaxOpenConns(4)
	first := start(t, db, false).want(t, ready)
	release := dbpool.ConnectionsOf(db).Keep()
	defer release()
	first.wantError(t, pglisten.ErrSmallPool)
	if used := db.Stats().InUse; used != 0 {
		t.Errorf("%d connections are in use", used)
	}
	second := start(t, db, false)
	release()
	second.want(t, ready)
}

// A program may hold connections for its own LISTEN, or for a lock.
func TestListenerDoesNotTakeWhatTheProgramHasLeftOfThePool(t *testing.T) {
	t.Parallel()
	db := dialecttest.Postgres(t).Open(t)
	db.SetMaxOpenConns(4)
	held, err := db.Conn(t.Context())
	check(t, err)
	if err := pglisten.Room(db); !errors.Is(err, pglisten.ErrSmallPool) {
		t.Errorf("a listener may start: %v", err)
	}
	waiting := start(t, db, false)
	check(t, held.Close())
	waiting.want(t, ready)
}

func TestRequestedListenerLeavesOneConnectionAndSharesItsOwn(t *testing.T) {
	t.Parallel()
	db := dialecttest.Postgres(t).Open(t)
	db.SetMaxOpenConns(2)
	requested := start(t, db, true).want(t, ready)
	other := start(t, db, false).want(t, ready)
	defer dbpool.ConnectionsOf(db).Keep()()
	requested.wantError(t, pglisten.ErrSmallPool)
	other.wantError(t, pglisten.ErrSmallPool)
}

func TestProgramThatTakesAllNotificationsMustPoll(t *testing.T) {
	t.Parallel()
	cfg, err := pgx.ParseConfig(dialecttest.Postgres(t).DSN)
	check(t, err)
	cfg.OnNotification = func(*pgconn.PgConn, *pgconn.Notification) {}
	db := stdlib.OpenDB(*cfg)
	t.Cleanup(func() { check(t, db.Close()) })
	start(t, db, false).want(t, ready).notify(t, db, "a").wantError(t, pglisten.ErrDriver)
}
