package inbox_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// A handler that writes outside its transaction waits for itself, on the pool's only connection or
// on SQLite's lock. The error explains this.
func TestErrorOfAHandlerThatWaitsForItselfNamesTheCause(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		conns   int
		patient string
	}{
		"one connection":      {1, "10000"},
		"several connections": {3, "10000"},
		"short busy timeout":  {3, "1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBundle(t, 1)
			db := openDB(t, b.path+"?_pragma=busy_timeout("+c.patient+")", c.conns)
			in, err := inbox.New(db)
			if err != nil {
				t.Fatal(err)
			}
			outside := func(msg *message.Message) ([]*message.Message, error) {
				ctx, cancel := context.WithTimeout(msg.Context(), 50*time.Millisecond)
				defer cancel()
				_, err := db.ExecContext(ctx, `INSERT INTO effects (id) VALUES (?)`, msg.UUID)
				return nil, err
			}
			_, err = in.Middleware(group)(outside)(deliver(event.Envelope{ID: "e1", Source: "shop"}))
			if err == nil || !strings.Contains(err.Error(), "did the handler use the database without inbox.Tx(ctx)?") {
				t.Errorf("the error is %v", err)
			}
			if c.patient == "10000" && !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("%v does not wrap the timeout", err)
			}
		})
	}
}

// In a pool of several connections, a timeout usually has another cause, also if the pool is full.
func TestTimeoutInAFullPoolIsNotExplained(t *testing.T) {
	t.Parallel()
	db := dialecttest.Postgres(t).Migrated(t, dialect.SetInbox)
	db.SetMaxOpenConns(2)
	in, err := inbox.New(db)
	if err != nil {
		t.Fatal(err)
	}
	busy := fmt.Errorf("warehouse is busy: %w", context.DeadlineExceeded)
	_, err = in.Middleware(group)(func(msg *message.Message) ([]*message.Message, error) {
		other, err := db.Conn(msg.Context())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = other.Close() })
		return nil, busy
	})(deliver(event.Envelope{ID: "e1", Source: "shop"}))
	if err == nil || err.Error() != busy.Error() {
		t.Errorf("the error is %v, want %v", err, busy)
	}
}
