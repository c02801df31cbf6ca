package config_test

import (
	"context"
	"database/sql"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/configtest"
)

// runOnLog runs a process until the test ends. Its own database and its log are files in dir.
func runOnLog(t *testing.T, dir, database, log, group string) (*config.Stack, *await.Buffer) {
	t.Helper()
	logged := new(await.Buffer)
	s := configtest.Open(t, fmt.Sprintf(`version: 1
transport: sql://log?partitions=2&poll=1m&lease=3m&commit_interval=1m
databases: {main: {url: "sqlite://%[1]s/%[2]s.db"}, log: {url: "sqlite://%[1]s/%[3]s.db"}}
outboxes: {default: {database: main, poll: 1m, lease: 3m}}
inbox: {database: main}
`, dir, database, log), config.WithLogger(slog.New(slog.NewTextHandler(logged, nil))))
	if group != "" {
		bus.Handle(s.Bus(), configtest.Orders(), group, func(context.Context, configtest.Placed) error { return nil })
	}
	done := make(chan error, 1)
	go func() { done <- s.Run(t.Context()) }()
	t.Cleanup(func() { noError(t, <-done) })
	<-s.Bus().Ready()
	return s, logged
}

// wantWarningsAfter checks that the log has no such warning just before the time, and n after it and later.
func wantWarningsAfter(t *testing.T, log *await.Buffer, warning string, after time.Duration, n int) {
	t.Helper()
	for _, step := range []struct {
		pass time.Duration
		want int
	}{{after - 10*time.Second, 0}, {20 * time.Second, n}, {after, n}} {
		await.Virtual(step.pass)
		if got := strings.Count(log.String(), warning); got != step.want {
			t.Fatalf("%d warnings, want %d, in\n%s", got, step.want, log)
		}
	}
}

func TestRelayWarnsOnceOfATopicOfTheLogThatNoGroupReads(t *testing.T) {
	t.Parallel()
	for consumersLog, warnings := range map[string]int{"log": 0, "another": 1} {
		t.Run(consumersLog, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				shop, log := runOnLog(t, dir, "shop", "log", "")
				for order := range int64(2) {
					box := shop.Outbox("default")
					noError(t, box.InTx(t.Context(), func(tx *sql.Tx) error {
						return box.Record(t.Context(), tx, configtest.Orders(), configtest.Placed{OrderID: order})
					}))
					await.Virtual(time.Second)
				}
				noError(t, shop.Bus().Publish(t.Context(), patients, configtest.Placed{OrderID: 1})) // not from a relay
				runOnLog(t, dir, "billing", consumersLog, "billing")
				wantWarningsAfter(t, log, `msg="no group reads the topic`, 5*time.Minute, warnings)
			})
		})
	}
}
