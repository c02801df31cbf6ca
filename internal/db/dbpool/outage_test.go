package dbpool_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
)

var (
	errRefused  = errors.New("connection refused")
	errReadOnly = errors.New("Error 1290: read-only") // the text of MySQL's driver
	errCrowded  = errors.New("Error 1040: Too many connections")
	errDenied   = errors.New("Error 1142: command denied")
	errUnknown  = errors.New("no list has this error")
)

const refusalTakes = 30 * time.Millisecond

// probed is a server that counts the requests of probes. It is its own connector and connection.
type probed struct {
	driver.Conn

	down, readOnly    atomic.Bool
	crowded           atomic.Bool // it refuses new connections
	silent            atomic.Bool // pings get no answer
	revoked           atomic.Bool // the user has no right
	strict            atomic.Bool // it finds fault with each write, although it works
	unknownLogin      atomic.Bool // it refuses new connections with errUnknown
	unknownWork       atomic.Bool // it answers pings, and refuses statements with errUnknown
	pings, statements atomic.Int64
	log               await.Buffer
	db                *sql.DB
	dialect           dialect.Dialect
}

func (s *probed) Connect(context.Context) (driver.Conn, error) {
	if s.crowded.Load() {
		await.Work(refusalTakes)
		return nil, errCrowded
	}
	if s.unknownLogin.Load() {
		return nil, errUnknown
	}
	return s, nil
}

func (*probed) Driver() driver.Driver { return nil }
func (*probed) Close() error          { return nil }

func (s *probed) Begin() (driver.Tx, error) { return s, nil }
func (*probed) Commit() error               { return nil }
func (*probed) Rollback() error             { return nil }

func (s *probed) Ping(ctx context.Context) error {
	if s.silent.Load() {
		<-ctx.Done()
		return ctx.Err()
	}
	if s.pings.Add(1); s.down.Load() {
		return errRefused
	}
	return nil
}

func (s *probed) ExecContext(ctx context.Context, text string, _ []driver.NamedValue) (driver.Result, error) {
	switch s.statements.Add(1); {
	case s.silent.Load():
		<-ctx.Done()
		return nil, ctx.Err()
	case s.readOnly.Load():
		return nil, errReadOnly
	case s.revoked.Load():
		return nil, errDenied
	case s.unknownWork.Load():
		return nil, errUnknown
	case s.strict.Load() && text == "DELETE":
		return nil, errors.New("a column has no default value")
	}
	return driver.ResultNoRows, nil
}

// probe returns the probe of one more part of the process.
func (s *probed) probe() *dbpool.Probe {
	return dbpool.NewProbe(s.db, s.dialect, func() *slog.Logger { return slog.New(slog.NewTextHandler(&s.log, nil)) }, dbpool.NewRunner(s.db, s.dialect, "").Work("DELETE"))
}

func withProbed(t *testing.T, test func(t *testing.T, s *probed)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		d, err := dialect.Named("mysql")
		wantErr(t, err, nil)
		s := &probed{dialect: d}
		s.db = sql.OpenDB(s)
		defer s.db.Close()
		test(t, s)
	})
}

func TestOneProbeAsksForAllThatWait(t *testing.T) {
	t.Parallel()
	for _, cause := range []error{errRefused, errReadOnly} {
		withProbed(t, func(t *testing.T, s *probed) {
			const parts = 100
			s.down.Store(errors.Is(cause, errRefused))
			s.readOnly.Store(true)
			var goneOn atomic.Int64
			var all sync.WaitGroup
			defer all.Wait()
			for range parts {
				all.Go(func() {
					if s.probe().WaitOut(t.Context(), cause, nil) {
						goneOn.Add(1)
					}
				})
			}
			await.Virtual(10 * time.Minute)
			if pings, n := s.pings.Load(), goneOn.Load(); pings > 610 || n > 0 {
				t.Errorf("%v: %d requests in 600 seconds, and %d parts do not wait", cause, pings, n)
			}
			s.down.Store(false)
			s.readOnly.Store(false)
			await.Virtual(time.Second)
			if n := goneOn.Load(); n != parts {
				t.Errorf("%v: %d parts have gone on after a second, want %d", cause, n, parts)
			}
			for line, want := range map[string]int{"database unavailable": 1, "still unavailable": 4, "available again": 1, "\n": 6} {
				if got := strings.Count(s.log.String(), line); got != want {
					t.Errorf("%q is %d times in the log, want %d:\n%s", line, got, want, &s.log)
				}
			}
		})
	}
}

func TestALostConnectionAloneIsNotAnOutage(t *testing.T) {
	t.Parallel()
	withProbed(t, func(t *testing.T, s *probed) {
		if p := s.probe(); p.Explains(t.Context(), driver.ErrBadConn) || p.Away() || s.log.String() != "" {
			t.Errorf("a server that answers is away: %s", &s.log)
		}
	})
}

func TestAnotherCallerAsksWhenTheFirstOneLeaves(t *testing.T) {
	t.Parallel()
	withProbed(t, func(t *testing.T, s *probed) {
		s.down.Store(true)
		p := s.probe()
		first, leave := context.WithCancel(t.Context())
		go p.WaitOut(first, errRefused, nil)
		await.Virtual(time.Minute)
		go p.Await(t.Context(), nil)
		synctest.Wait()
		leave()
		s.down.Store(false)
		await.Virtual(time.Second)
		if p.Away() {
			t.Error("the outage has not ended")
		}
	})
}

func TestPollSendsNoMoreRequestsThanAwait(t *testing.T) {
	t.Parallel()
	withProbed(t, func(t *testing.T, s *probed) {
		s.down.Store(true)
		p := s.probe()
		p.Explains(t.Context(), errRefused)
		for range 100 {
			wantErr(t, p.Poll(t.Context()), errRefused)
		}
		s.down.Store(false)
		await.Virtual(time.Second)
		wantErr(t, p.Poll(t.Context()), nil)
		if n := s.pings.Load(); n != 2 {
			t.Errorf("%d requests, want 2", n)
		}
	})
}
