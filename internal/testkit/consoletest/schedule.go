package consoletest

import (
	"context"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/flow/outboxlink"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
)

// ScheduleLink leads to the page of the schedule of [Site.AddSchedule].
const ScheduleLink = "schedule?s=&of=shop&source=shop&name=nightly-report"

type reportDue struct{}

func (reportDue) EventType() string    { return "report.due" }
func (reportDue) PartitionKey() string { return "" }

// AddSchedule adds a schedule with two past events: one is handled, and one is a dead letter. serve runs a
// process until it has recorded a requested event, and returns the event's id.
func (s *Site) AddSchedule() (serve func() string) {
	s.tb.Helper()
	const year = 366 * 24 * time.Hour
	ctx, broker := s.tb.Context(), memory.New()
	s.tb.Cleanup(func() { _ = broker.Close() })
	box, err := outbox.New(s.DB, broker, outbox.WithSource("shop"))
	must(s.tb, err)
	box.Every("nightly-report", "@yearly", time.UTC, event.NewTopic("orders", reportDue{}), func(time.Time) event.Event { return reportDue{} })
	for _, ahead := range []time.Duration{-2 * year, -year, 0} {
		must(s.tb, outboxlink.Of(box).RecordDue(ctx, ahead))
	}
	op, err := box.Operator()
	must(s.tb, err)
	rows := func() []outbox.Row {
		found, err := op.Rows(ctx, outbox.Filter{Limit: 10, Newest: true})
		must(s.tb, err)
		return found
	}
	past := rows()
	s.Handle(past[1].ID)
	s.Die(past[0].ID, "", "the price list is empty")
	return func() string {
		running, stop := context.WithCancel(ctx)
		ended := make(chan error, 1)
		go func() { ended <- box.RunSchedules(running) }()
		await.That(s.tb, "the event is recorded", func() bool { return len(rows()) > len(past) })
		stop()
		must(s.tb, <-ended)
		return rows()[0].ID
	}
}
