package hint

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// server holds each statement with hints until the test answers it.
type server struct {
	db      *sql.DB
	began   chan string // the argument of each statement
	answers chan error
}

func inBubble(t *testing.T, test func(t *testing.T, s server)) {
	testlevel.Central(t)
	d := dialecttest.Postgres(t)
	synctest.Test(t, func(t *testing.T) {
		s := server{began: make(chan string, 1000), answers: make(chan error, 1000)}
		s.db = d.Hooked(t, dialecttest.Hooks{Before: func(ctx context.Context, text string, args []driver.NamedValue) error {
			if text != notifyText {
				return nil
			}
			s.began <- args[0].Value.(string)
			select {
			case err := <-s.answers:
				return err
			case <-ctx.Done():
				return ctx.Err()
			}
		}})
		test(t, s)
	})
}

// wantAfter checks how many statements have begun after d, and returns the last one.
func (s server) wantAfter(t *testing.T, d time.Duration, want int) (last string) {
	t.Helper()
	await.Virtual(d)
	if len(s.began) != want {
		t.Fatalf("%d statements have begun after %v, want %d", len(s.began), d, want)
	}
	for range want {
		last = <-s.began
	}
	return last
}

func TestPoolHasOneStatementUnderWayAndLaterHintsShareTheNext(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, s server) {
		relay, log := open(t, s.db, newTable()), open(t, s.db, newTable())
		for n := range 8 {
			relay.Send(Hint{Parts: Part(n)})
			log.Send(Hint{"orders", Part(n + 8)})
			await.Virtual(500 * time.Millisecond)
		}
		s.wantAfter(t, 0, 1)
		s.answers <- nil
		if next := s.wantAfter(t, time.Millisecond, 1); !strings.Contains(next, ":fe ") || !strings.Contains(next, ":ff00 orders") {
			t.Errorf("the next statement has %s, want the later parts of both channels", next)
		}
		s.answers <- nil
		s.wantAfter(t, time.Hour, 0)
	})
}

func TestHintThatMayWaitDelaysNoOther(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, s server) {
		p := open(t, s.db, newTable())
		s.answers <- nil
		p.SendWithin(50*time.Millisecond, Hint{Parts: Part(0)})
		s.wantAfter(t, 40*time.Millisecond, 0)
		p.Send(Hint{Parts: Part(1)})
		s.wantAfter(t, time.Millisecond, 1)
		s.wantAfter(t, time.Hour, 0)
	})
}

func TestSeriesOfFailuresGivesOneWarning(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, s server) {
		p, refused := open(t, s.db, newTable()), errors.New("refused")
		send := func(warnings int, answers ...error) {
			t.Helper()
			for _, err := range answers {
				s.answers <- err
			}
			p.Send(everything)
			s.wantAfter(t, 40*time.Second, len(answers))
			if log := p.logged.String(); strings.Count(log, "WARN") != warnings {
				t.Fatalf("want %d warnings, got:\n%s", warnings, log)
			}
		}
		send(1, refused, nil) // the first failure gets a second try
		send(1, refused, refused)
		await.Virtual(time.Hour)
		send(1, refused)
		send(1, nil)
		send(2, refused, nil)
	})
}

func TestSlowHintGivesItsConnectionToOtherWork(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, s server) {
		s.db.SetMaxOpenConns(1)
		open(t, s.db, newTable()).Send(everything)
		s.wantAfter(t, time.Second, 1)
		if s.db.Stats().InUse != 1 {
			t.Fatal("the statement has not had a second")
		}
		s.wantAfter(t, time.Second/2, 0)
		if s.db.Stats().InUse != 0 {
			t.Fatal("the statement keeps the only connection")
		}
		s.wantAfter(t, 15*time.Second, 0)
		s.wantAfter(t, time.Second, 1)
	})
}

func TestFlushGivesUpAfterASecond(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, s server) {
		p := open(t, s.db, newTable())
		p.SendWithin(time.Minute, everything)
		other := open(t, s.db, newTable())
		other.SendWithin(time.Minute, everything)
		go p.Flush(t.Context())
		s.wantAfter(t, time.Second-time.Millisecond, 1)
		if next := s.wantAfter(t, 2*time.Millisecond, 1); strings.Contains(next, p.name) || !strings.Contains(next, other.name) {
			t.Errorf("the next statement has %s, want only the hint of the other channel", next)
		}
		s.answers <- nil
		s.wantAfter(t, 0, 0)
		if s.db.Stats().InUse != 0 {
			t.Error("the statement still has its connection")
		}
		s.wantAfter(t, time.Hour, 0)
	})
}
