package dbpool_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/testkit/await"
)

// freezing is a database whose logins and pings hang while it is frozen.
type freezing struct {
	driver.Conn

	frozen  atomic.Bool
	crowded atomic.Bool
}

func (f *freezing) Driver() driver.Driver { return nil }
func (f *freezing) Close() error          { return nil }

func (f *freezing) Connect(ctx context.Context) (driver.Conn, error) {
	if f.crowded.Load() {
		return nil, errors.New("Error 1040: Too many connections")
	}
	return f, f.Ping(ctx)
}

func (f *freezing) Ping(ctx context.Context) error {
	if f.frozen.Load() {
		<-ctx.Done()
	}
	return ctx.Err()
}

// poolOfOne returns a pool of one connection. probe checks it, waits for the background, and checks it again.
func poolOfOne(t *testing.T, server *freezing) (db *sql.DB, probe func() error) {
	t.Helper()
	db = sql.OpenDB(server)
	db.SetMaxOpenConns(1)
	h := dbpool.NewHealth(db, t.Context().Done())
	t.Cleanup(func() { _ = db.Close() })
	once := func() error {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		explain := h.Begin()
		err := db.PingContext(ctx)
		return explain(err, errors.Is(err, context.DeadlineExceeded))
	}
	return db, func() error {
		await.Virtual(time.Minute)
		_ = once()
		await.Virtual(time.Minute)
		return once()
	}
}

func TestAFullPoolIsToldFromADatabaseThatHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := new(freezing)
		db, probe := poolOfOne(t, server)
		dbpool.Of(db).Describe(dbpool.Settings{Connector: server})
		held, err := db.Conn(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer held.Close()
		for _, c := range []struct{ frozen, crowded bool }{{}, {frozen: true}, {}, {crowded: true}} {
			server.frozen.Store(c.frozen)
			server.crowded.Store(c.crowded)
			if err := probe(); err == nil || errors.Is(err, dbpool.ErrFull) == c.frozen {
				t.Errorf("%+v: got %v", c, err)
			}
		}
	})
}

func TestLateCheckIsToldFromADatabaseThatHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := new(freezing)
		db, _ := poolOfOne(t, server)
		dbpool.Of(db).Describe(dbpool.Settings{Connector: server})
		h := dbpool.NewHealth(db, t.Context().Done())
		want := func(when string, overloaded bool) {
			t.Helper()
			err := h.Begin()(context.DeadlineExceeded, true)
			if dbpool.Overloaded(err) != overloaded || errors.Is(err, dbpool.ErrFull) {
				t.Errorf("%s: got %v", when, err)
			}
			synctest.Wait()
		}
		for range 2 {
			want("the database answers", true)
			server.frozen.Store(true)
			want("the database begins to hang", true)
			await.Virtual(5*time.Second - time.Millisecond)
			want("just before the ping times out", true)
			server.frozen.Store(false) // only later pings succeed
			await.Virtual(2 * time.Millisecond)
			want("after the ping has timed out", false)
		}
	})
}

func TestPingOfAPoolWithoutAConnectorWaitsInItsQueue(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := new(freezing)
		db, probe := poolOfOne(t, server)
		for range 3 {
			go func() {
				for t.Context().Err() == nil {
					if c, err := db.Conn(t.Context()); err == nil {
						slow, cancel := context.WithTimeout(t.Context(), 1100*time.Millisecond)
						<-slow.Done()
						cancel()
						_ = c.PingContext(t.Context())
						_ = c.Close()
					}
				}
			}()
		}
		synctest.Wait()
		explain := dbpool.NewHealth(db, t.Context().Done()).Begin()
		if err := explain(context.DeadlineExceeded, true); !errors.Is(err, dbpool.ErrFull) {
			t.Errorf("busy: got %v", err)
		}
		server.frozen.Store(true)
		if err := probe(); err == nil || errors.Is(err, dbpool.ErrFull) {
			t.Errorf("frozen: got %v", err)
		}
	})
}

func TestChecksThatBeginTogetherAgreeAboutAFullPool(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := new(freezing)
		db, _ := poolOfOne(t, server)
		dbpool.Of(db).Describe(dbpool.Settings{Connector: server})
		held, err := db.Conn(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer held.Close()
		server.frozen.Store(true)
		h := dbpool.NewHealth(db, t.Context().Done())
		explain := h.Begin()
		for _, part := range []string{"outbox", "inbox"} {
			if err := explain(context.DeadlineExceeded, true); !errors.Is(err, dbpool.ErrFull) {
				t.Errorf("%s: got %v, want only a full pool", part, err)
			}
			await.Virtual(time.Minute) // the ping fails
		}
		if err := h.Begin()(context.DeadlineExceeded, true); err == nil || errors.Is(err, dbpool.ErrFull) {
			t.Errorf("the next check: got %v, want the failure of the ping", err)
		}
	})
}
