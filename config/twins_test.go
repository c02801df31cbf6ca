package config_test

import (
	"context"
	"fmt"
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

func TestExamineWarnsOfEqualSchedulesOnTwoOutboxes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg, err := configtest.Parse(t, fmt.Sprintf(`version: 1
service: shop
transport: memory
databases: {eu: {url: "sqlite://%[1]s/eu.db"}, us: {url: "sqlite://%[1]s/us.db"}}
outboxes: {eu: {database: eu}, us: {database: us}}
`, t.TempDir()))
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

		found, err := config.Examine(t.Context(), cfg, memory.Driver)
		text := fmt.Sprint(found.Warnings)
		if err != nil || strings.Count(text, "also runs on") != 1 || !strings.Contains(text, `"same" also runs on outbox "eu": its events have`) {
			t.Errorf("Examine warns of %s, with the error %v", text, err)
		}
	})
}

// regional has the same key in each region.
type regional struct{ Region string }

func (regional) EventType() string    { return "report.due" }
func (regional) PartitionKey() string { return "report" }

func TestStartRefusesSchedulesWhoseDifferentEventsGetOneID(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := configtest.Open(t, fmt.Sprintf(`version: 1
service: shop
transport: memory
databases: {eu: {url: "sqlite://%[1]s/eu.db"}, us: {url: "sqlite://%[1]s/us.db"}}
outboxes: {eu: {database: eu}, us: {database: us}}
`, t.TempDir()))
		reports := event.NewTopic("reports", regional{})
		for _, region := range []string{"eu", "us"} {
			s.Outbox(region).Every("report", "* * * * *", time.UTC, reports, func(time.Time) event.Event { return regional{region} })
		}
		ctx, stop := context.WithTimeout(t.Context(), time.Minute)
		defer stop()
		if err := s.Bus().Run(ctx); !strings.Contains(fmt.Sprint(err), `schedule "report" produces the same IDs in outboxes eu and us`) {
			t.Errorf("Run returns %v", err)
		}
	})
}
