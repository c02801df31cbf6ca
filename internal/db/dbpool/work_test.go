package dbpool_test

import (
	"context"
	"database/sql"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/observe/stall"
	"github.com/seambus/seambus/internal/testkit/await"
)

func (s *probed) wantLines(t *testing.T, line string, want int) {
	t.Helper()
	if got := strings.Count(s.log.String(), line); got != want {
		t.Errorf("%q is %d times in the log, want %d:\n%s", line, got, want, &s.log)
	}
}

func TestLoginsThatAreUnderWayAreNotWork(t *testing.T) {
	t.Parallel()
	withProbed(t, func(t *testing.T, s *probed) {
		s.db.SetMaxIdleConns(0)
		after := follow(t, s)
		for cycle := 1; cycle <= 2; cycle++ {
			s.crowded.Store(true)
			requests, stop := context.WithCancel(t.Context())
			go func() {
				for ; requests.Err() == nil; await.Work(refusalTakes / 3) {
					go s.db.PingContext(requests)
				}
			}()
			await.Virtual(time.Second)
			if !s.probe().Explains(t.Context(), errCrowded) {
				t.Error("work does not wait")
			}
			after(15*time.Second, true)
			after(time.Minute, true)
			s.wantLines(t, "available again", cycle-1)
			s.crowded.Store(false)
			after(2*time.Second, false)
			stop()
			await.Virtual(time.Second)
		}
	})
}

func TestRefusedLoginIsNotAnOutageWhileWorkGoesOn(t *testing.T) {
	t.Parallel()
	withProbed(t, func(t *testing.T, s *probed) {
		p := s.probe()
		for range 2 {
			s.crowded.Store(false)
			handler, err := dbpool.NewPool(s.db, s.dialect, 0).Begin(t.Context(), sql.LevelDefault)
			wantErr(t, err, nil)
			s.crowded.Store(true)
			if p.Explains(t.Context(), errCrowded) {
				t.Error("work waits although a handler has a transaction")
			}
			handler.End(nil)

			request, err := s.db.Conn(t.Context())
			wantErr(t, err, nil)
			time.AfterFunc(time.Second, func() { _ = request.Close() })
			if p.Explains(t.Context(), errCrowded) {
				t.Error("work waits although the program soon gives a connection back")
			}

			request, err = s.db.Conn(t.Context())
			wantErr(t, err, nil)
			if !p.Explains(t.Context(), errCrowded) {
				t.Error("work does not wait although it gets no connection")
			}
			wantErr(t, request.Close(), nil)
			p.Await(t.Context(), nil)
		}
	})
}

func TestMissingRightIsAnOutageOnlyIfAllAreGone(t *testing.T) {
	t.Parallel()
	withProbed(t, func(t *testing.T, s *probed) {
		p := s.probe()
		for range 2 {
			if p.Explains(t.Context(), errDenied) {
				t.Error("one missing right stops all work")
			}
			s.revoked.Store(true)
			if !p.Explains(t.Context(), errDenied) {
				t.Error("work does not wait without any right")
			}
			await.Virtual(time.Minute)
			wantErr(t, p.Check(t.Context()), errDenied)
			s.revoked.Store(false)
			await.Virtual(time.Second)
			wantErr(t, p.Check(t.Context()), nil)
		}
	})
}

func TestReadOnlyServerFailsTheCheckAfterHalfAMinute(t *testing.T) {
	t.Parallel()
	withProbed(t, func(t *testing.T, s *probed) {
		p := s.probe()
		for range 2 {
			s.readOnly.Store(true)
			p.Explains(t.Context(), errReadOnly)
			await.Virtual(29 * time.Second)
			wantErr(t, p.Check(t.Context()), nil)
			await.Virtual(time.Second)
			if err := p.Check(t.Context()); !errors.Is(err, stall.ErrStalled) || !errors.Is(err, errReadOnly) {
				t.Errorf("after 30 seconds: got %v", err)
			}
			s.readOnly.Store(false)
			await.Virtual(time.Second)
			wantErr(t, p.Check(t.Context()), nil)
		}
	})
}

func TestWatchTriesTheWorkOnlyWhileThePoolIsUsed(t *testing.T) {
	t.Parallel()
	const idleTime = 30 * time.Second
	for name, use := range map[string]func(context.Context, *probed, *dbpool.Probe){
		"records":      func(_ context.Context, _ *probed, p *dbpool.Probe) { p.Used() },
		"health check": func(ctx context.Context, _ *probed, p *dbpool.Probe) { _, _ = p.CheckWithoutWork(ctx) },
		"own requests": func(ctx context.Context, s *probed, _ *dbpool.Probe) { _ = s.db.PingContext(ctx) },
	} {
		withProbed(t, func(t *testing.T, s *probed) {
			s.db.SetConnMaxIdleTime(idleTime)
			dbpool.Of(s.db).Describe(dbpool.Settings{IdleTime: idleTime})
			p := s.probe()
			go p.Watch(t.Context())
			go s.probe().Watch(t.Context())
			for cycle := 1; cycle <= 2; cycle++ {
				await.Virtual(2 * idleTime)
				before := s.statements.Load() + s.pings.Load()
				if await.Virtual(time.Hour); s.statements.Load()+s.pings.Load() != before {
					t.Errorf("%s: an idle process has sent statements", name)
				}
				s.readOnly.Store(true)
				for range 4 {
					use(t.Context(), s, p)
					await.Virtual(10 * time.Second)
				}
				s.wantLines(t, "database unavailable", cycle)
				s.readOnly.Store(false)
			}
		})
	}
}

func TestWatchReportsAReadOnlySessionThatOnlyTheProgramGets(t *testing.T) {
	t.Parallel()
	withProbed(t, func(t *testing.T, s *probed) {
		p := s.probe()
		go p.Watch(t.Context())
		for cycle := 1; cycle <= 2; cycle++ {
			s.strict.Store(cycle == 2)
			p.Failed(errDenied)
			p.Used()
			await.Virtual(10 * time.Second)
			s.wantLines(t, "bad connections closed", cycle-1)
			for range 3 {
				p.Failed(errReadOnly)
				await.Virtual(10 * time.Second)
			}
			s.wantLines(t, "bad connections closed", cycle)
		}
		s.wantLines(t, "database unavailable", 0)
	})
}

func TestFailedPingAloneIsNoLossForAProcessWithoutARelay(t *testing.T) {
	t.Parallel()
	withProbed(t, func(t *testing.T, s *probed) {
		p := s.probe()
		go p.Watch(t.Context())
		lost := func() bool {
			short, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			lost, _ := p.CheckWithoutWork(short)
			return lost
		}
		for range 2 {
			s.silent.Store(true)
			if lost() {
				t.Error("one slow ping is a loss")
			}
			if await.Virtual(time.Minute); !lost() {
				t.Error("a server that stays silent is no loss")
			}
			s.silent.Store(false)
			if await.Virtual(time.Minute); lost() {
				t.Error("the loss has not ended")
			}
		}
	})
}

func TestUnknownErrorIsALossIfTheWorkFailsToo(t *testing.T) {
	t.Parallel()
	withProbed(t, func(t *testing.T, s *probed) {
		s.db.SetMaxIdleConns(0)
		after := follow(t, s)
		for _, refuses := range []*atomic.Bool{&s.unknownLogin, &s.unknownWork, &s.unknownLogin, &s.unknownWork} {
			refuses.Store(true)
			if !s.probe().Explains(t.Context(), errUnknown) {
				t.Error("work does not wait")
			}
			after(14*time.Second, false)
			after(2*time.Second, true)
			refuses.Store(false)
			after(3*time.Second, false)
		}
	})
}

func TestUnknownErrorOfALoginIsNotAnOutageWhileWorkGoesOn(t *testing.T) {
	t.Parallel()
	withProbed(t, func(t *testing.T, s *probed) {
		handler, err := dbpool.NewPool(s.db, s.dialect, 0).Begin(t.Context(), sql.LevelDefault)
		wantErr(t, err, nil)
		defer handler.End(nil)
		s.unknownLogin.Store(true)
		if s.probe().Explains(t.Context(), errUnknown) {
			t.Error("work waits although a handler has a transaction")
		}
	})
}

func TestUnknownErrorsCauseOneRequestASecond(t *testing.T) {
	t.Parallel()
	withProbed(t, func(t *testing.T, s *probed) {
		p := s.probe()
		for range 1000 {
			if p.Explains(t.Context(), errUnknown) || p.Recovering() {
				t.Fatal("a server that works has an outage")
			}
			await.Virtual(10 * time.Millisecond)
		}
		if n := s.pings.Load(); n != 10 {
			t.Errorf("%d requests in ten seconds, want 10", n)
		}
	})
}
