package dbpool_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/testkit/await"
)

// follow returns a function that advances the time, and checks whether the database then counts as lost.
func follow(t *testing.T, s *probed) (after func(d time.Duration, want bool)) {
	t.Helper()
	var lost atomic.Bool
	go s.probe().Follow(t.Context(), 15*time.Second, lost.Store)
	began := time.Now()
	return func(d time.Duration, want bool) {
		t.Helper()
		if await.Virtual(d); lost.Load() != want {
			t.Errorf("after %v: lost is %t, want %t", time.Since(began), !want, want)
		}
	}
}

func TestDatabaseIsLostWhenAnOutageHasLasted(t *testing.T) {
	t.Parallel()
	withProbed(t, func(t *testing.T, s *probed) {
		after := follow(t, s)
		if after(time.Hour, false); s.pings.Load() > 0 {
			t.Errorf("%d pings without an error", s.pings.Load())
		}
		for _, long := range []bool{false, true, false, true} {
			s.down.Store(true)
			s.probe().Explains(t.Context(), errRefused)
			after(13*time.Second, false)
			if long {
				after(3*time.Second, true)
				after(time.Hour, true)
			}
			s.down.Store(false)
			after(time.Second, false)
			after(time.Minute, false)
		}
	})
}

func TestDatabaseIsLostWhenItsRouteDropsPackets(t *testing.T) {
	t.Parallel()
	withProbed(t, func(t *testing.T, s *probed) {
		after := follow(t, s)
		for range 2 {
			s.probe().Explains(t.Context(), context.DeadlineExceeded) // a lock
			after(time.Minute, false)

			s.silent.Store(true)
			s.probe().Explains(t.Context(), context.DeadlineExceeded)
			after(14*time.Second, false)
			after(2*time.Second, true)
			s.silent.Store(false)
			after(6*time.Second, false)
		}
	})
}

func TestFullPoolIsALossOnlyIfAnotherConnectionGetsNoAnswer(t *testing.T) {
	t.Parallel()
	withProbed(t, func(t *testing.T, s *probed) {
		s.db.SetMaxOpenConns(1)
		busy, err := s.db.Conn(t.Context())
		wantErr(t, err, nil)
		defer busy.Close()
		after := follow(t, s)
		timeOut := func(wantLost bool) {
			t.Helper()
			s.probe().Explains(t.Context(), dbpool.NoAnswer(dbpool.Patience, context.DeadlineExceeded))
			after(6*time.Second, wantLost)
		}
		timeOut(false)
		dbpool.Of(s.db).Describe(dbpool.Settings{Connector: s})
		timeOut(false)
		s.silent.Store(true)
		timeOut(true)
	})
}

func TestOtherProcessesGetTimeToRecover(t *testing.T) {
	t.Parallel()
	withProbed(t, func(t *testing.T, s *probed) {
		p := s.probe()
		if follow(t, s); p.Recovering() {
			t.Error("recovering without an outage")
		}
		want := map[time.Duration]time.Duration{time.Second: 3 * time.Second, time.Minute: 30 * time.Second}
		for _, outage := range []time.Duration{time.Second, time.Minute, time.Second, time.Minute} {
			s.down.Store(true)
			p.Explains(t.Context(), errRefused)
			await.Virtual(outage)
			s.down.Store(false)
			p.Await(t.Context(), nil)
			if await.Virtual(want[outage] - time.Millisecond); !p.Recovering() {
				t.Errorf("after an outage of %v the recovery is shorter than %v", outage, want[outage])
			}
			if await.Virtual(time.Millisecond); p.Recovering() {
				t.Errorf("after an outage of %v the recovery is longer than %v", outage, want[outage])
			}
		}
	})
}
