package config_test

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/configtest"
	"github.com/seambus/seambus/transport/memory"
)

func TestStartAndExamineWarnOfEqualSchedulesOnTwoOutboxes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log await.Buffer
		cfg, err := configtest.Parse(t, fmt.Sprintf(`version: 1
service: shop
transport: memory
databases: {eu: {url: "sqlite://%[1]s/eu.db"}, us: {url: "sqlite://%[1]s/us.db"}}
outboxes: {eu: {database: eu}, us: {database: us}}
`, t.TempDir()), config.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
		if err != nil {
			t.Fatal(err)
		}
		s, err := config.Open(t.Context(), cfg, memory.Driver)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		orders := configtest.Orders()
		for i, region := range []string{"eu", "us"} {
			for name, key := range map[string]int{"same": 7, "apart": i} {
				s.Outbox(region).Every(name, "* * * * *", time.UTC, orders, func(time.Time) event.Event {
					return configtest.Placed{OrderID: int64(key)}
				})
			}
		}
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- s.Bus().Run(ctx) }()
		await.Virtual(3*time.Minute + time.Second)
		stop()
		if err := <-done; err != nil {
			t.Fatal(err)
		}

		if text := log.String(); strings.Count(text, "two outboxes have") != 1 || !strings.Contains(text, "schedule=same outbox=eu other_outbox=us") {
			t.Errorf("want one warning, for the schedule with one key:\n%s", text)
		}
		found, err := config.Examine(t.Context(), cfg, memory.Driver)
		text := fmt.Sprint(found.Warnings)
		if err != nil || strings.Count(text, "also runs on") != 1 || !strings.Contains(text, `"same" also runs on outbox "eu": its events have`) {
			t.Errorf("Examine warns of %s, with the error %v", text, err)
		}
	})
}
