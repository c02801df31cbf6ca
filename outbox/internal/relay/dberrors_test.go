package relay

import (
	"context"
	"log/slog"
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/observe/stall"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
)

func TestTimeoutInAFullPoolNamesThePool(t *testing.T) {
	t.Parallel()
	db := dialecttest.SQLite(t).Open(t)
	held, err := db.Conn(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer held.Close()
	inDatabase := struct {
		transport.Transport
		stall.Database
	}{Database: stall.NewDatabase(db)}
	for size, want := range map[int]int{1: 2, 2: 0} {
		db.SetMaxOpenConns(size)
		var log strings.Builder
		r := &runner{Relay: &Relay{cfg: Config{DB: db}, transport: inDatabase}, log: slog.New(slog.NewTextHandler(&log, nil))}
		timeout := dbpool.NoAnswer(dbpool.Patience, context.DeadlineExceeded)
		retry := r.newDBRetry(&r.stalls.rounds, "outbox could not be read")
		retry.failed(timeout)
		r.newBreaker("").logPause(timeout)
		if strings.Count(log.String(), "pool is full") != want || strings.Count(log.String(), "max_open") != want {
			t.Errorf("with 1 of %d connections in use, the log is\n%s", size, &log)
		}
		if strings.Contains(log.String(), "requests") {
			t.Errorf("the log blames requests, which the process may not have:\n%s", &log)
		}
	}
}
