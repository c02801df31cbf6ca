package bus_test

import (
	"context"
	"database/sql"
	"errors"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
)

// Environment variables that the test sets for the process that crashes.
const (
	crashDriver = "SEAMBUS_TEST_CRASH_DRIVER"
	crashDSN    = "SEAMBUS_TEST_CRASH_DSN"
	crashMode   = "SEAMBUS_TEST_CRASH_MODE"
)

const (
	crashAttempts = 3
	killer        = 10  // order whose event kills the process
	killed        = 137 // exit code of a process that the kernel's out-of-memory killer has ended
)

// crashFlow returns outbox, bus and inbox on one database, as one process of a service has them.
func crashFlow(t *testing.T, db *sql.DB, mode memory.Mode) (*flow, *bus.Bus) {
	t.Helper()
	var err error
	f := &flow{db: db, tr: newMemory(t, memory.WithStrict(mode)), topic: orders()}
	if f.box, err = outbox.New(db, f.tr, outbox.WithLeaseTTL(longLease)); err != nil {
		t.Fatal(err)
	}
	if f.in, err = inbox.New(db); err != nil {
		t.Fatal(err)
	}
	b := newBus(t, f.tr, bus.WithOutbox(f.box), bus.WithInbox(f.in), bus.WithDurableAttempts(),
		bus.WithRetry(middleware.RetryPolicy{MaxAttempts: crashAttempts, InitialDelay: time.Millisecond}))
	return f, b
}

// Each attempt is counted in the database before the handler is called. So an event whose handler
// kills the process becomes a dead letter after as many attempts as any other event. The events that the
// process was handling at the same time do not.
func TestHandlerThatKillsItsProcessIsGivenUp(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	for name, mode := range map[string]memory.Mode{"default": 0, "strict SQS": memory.SQS, "strict Kafka": memory.Kafka} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			crashLoop(t, dialecttest.SQLite(t), mode)
		})
	}
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) { crashLoop(t, d, 0) })
}

func crashLoop(t *testing.T, d dialecttest.Database, mode memory.Mode) {
	t.Helper()
	f, _ := crashFlow(t, d.Migrated(t, dialect.SetOutbox, dialect.SetInbox), mode)
	for k := range int64(20) {
		e := placedEvent(k, 1)
		if k == killer {
			e.ID = "kills"
		}
		if err := f.record(t.Context(), e); err != nil {
			t.Fatal(err)
		}
	}
	deaths := 0
	for deaths <= crashAttempts { // like a supervisor, start the process again after each crash
		code := runCrashing(t, d, mode)
		if code == 0 {
			break
		}
		if code != killed {
			t.Fatalf("the process ended with %d", code)
		}
		deaths++
		expireLeases(t, f.db, d.Name)
	}
	if deaths != crashAttempts {
		t.Errorf("the process died %d times, want %d", deaths, crashAttempts)
	}
	parked, err := f.in.Parked(t.Context(), inbox.Filter{})
	if err != nil || len(parked) != 1 || parked[0].ID != "kills" || parked[0].Attempts != crashAttempts {
		t.Errorf("%d dead letters, %v; want only the event that kills the process, after %d attempts", len(parked), err, crashAttempts)
	}
}

// runCrashing runs the process until it ends, and returns its code.
func runCrashing(t *testing.T, d dialecttest.Database, mode memory.Mode) int {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestProcessThatDiesInItsHandler$", "-test.count=1", "-test.timeout=5m")
	cmd.Env = append(os.Environ(), crashDriver+"="+d.Driver, crashDSN+"="+d.DSN, crashMode+"="+string(rune('0'+mode)))
	out, err := cmd.CombinedOutput()
	if err == nil {
		return 0
	}
	exit, ok := errors.AsType[*exec.ExitError](err)
	if !ok || exit.ExitCode() != killed {
		t.Fatalf("%v: %s", err, out)
	}
	return exit.ExitCode()
}

// TestProcessThatDiesInItsHandler runs in the process that the test above starts.
func TestProcessThatDiesInItsHandler(t *testing.T) {
	driver := os.Getenv(crashDriver)
	if driver == "" {
		t.Skip("run by TestHandlerThatKillsItsProcessIsGivenUp")
	}
	db, err := sql.Open(driver, os.Getenv(crashDSN))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	f, b := crashFlow(t, db, memory.Mode(os.Getenv(crashMode)[0]-'0'))
	bus.Handle(b, f.topic, "fulfillment", func(_ context.Context, e placed) error {
		if e.OrderID == killer {
			await.Work(20 * time.Millisecond) // while other events are being handled
			os.Exit(killed)
		}
		await.Work(50 * time.Millisecond)
		return nil
	}, bus.Ignore[delivered]())
	r := start(t, b)
	f.settle(t) // the event is parked and its row is marked
	if err := r.stop(); err != nil {
		t.Fatal(err)
	}
}
