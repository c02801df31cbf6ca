package inbox

import (
	"context"
	"database/sql"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
)

// A handler waits until another one ends, or until the context of one ends. Handlers that give up
// waiting take no slot. Occupied connections leave fewer slots, but at least two.
func TestHandlersWaitForSlots(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &slots{conns: dbpool.Of(new(sql.DB)).Connections(), size: 4}
		began := time.Now()
		enter := func(ctx context.Context, want time.Duration) (leave func()) {
			t.Helper()
			leave = s.enter(ctx, "mail", "users")
			if waited := time.Since(began); waited != want {
				t.Errorf("entered after %v, want %v", waited, want)
			}
			return leave
		}
		for range 5 {
			defer s.conns.Keep()()
		}
		short, end := context.WithTimeout(t.Context(), time.Second)
		defer end()
		ignoring, first := enter(short, 0), enter(t.Context(), 0)
		second := enter(t.Context(), time.Second)
		ignoring() // its slot was already given back
		impatient, end := context.WithTimeout(t.Context(), time.Second)
		defer end()
		enter(impatient, 2*time.Second)()
		time.AfterFunc(time.Hour, first)
		third := enter(t.Context(), time.Hour+2*time.Second)
		second()
		third()
		synctest.Wait()
		if l := s.line("mail", "users"); l.running != 0 || len(l.waiting) != 0 {
			t.Errorf("%d handlers run and %d wait after all have ended", l.running, len(l.waiting))
		}
		(*slots)(nil).enter(t.Context(), "mail", "users")()
	})
}

func TestCancelledHandlerKeepsItsSlotWhileItHasItsConnection(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &slots{conns: dbpool.Of(new(sql.DB)).Connections(), size: 4, untilReturn: true}
		ctx, cancel := context.WithCancel(t.Context())
		leave := s.enter(ctx, "mail", "users")
		cancel()
		synctest.Wait()
		before := s.line("mail", "users").running
		leave()
		if after := s.line("mail", "users").running; before != 1 || after != 0 {
			t.Errorf("%d slots are taken before the handler returns, and %d after it", before, after)
		}
	})
}
