package notes

import (
	"context"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/flow/outboxlink"
	"github.com/seambus/seambus/outbox"
)

// Report is an event without an id of its own, so a handler or a schedule derives one.
type Report struct {
	Key string `json:"key"`
	N   int    `json:"n"`
}

func (Report) EventType() string      { return "report" }
func (r Report) PartitionKey() string { return r.Key }

// Reports is the topic of [AddReporter] and [AddSchedule].
var Reports = event.NewTopic("reports", Report{})

// AddReporter subscribes group reporter to [Plain]. For each note it records two equal follow-up events.
func AddReporter(b *bus.Bus, box *outbox.Outbox) {
	bus.Subscribe(b, Plain, "reporter", bus.Ignore[Revision](), bus.On(func(ctx context.Context, n Note) error {
		return box.Record(ctx, inbox.Tx(ctx), Reports, Report{n.Key, n.N}, Report{n.Key, n.N})
	}))
}

// AddSchedule declares a daily schedule. The key of its reports is its name, and their number is the day.
func AddSchedule(box *outbox.Outbox, name string) {
	box.Every(name, "0 3 * * *", time.UTC, Reports, func(due time.Time) event.Event { return Report{name, due.Day()} })
}

// Day returns the due time of [AddSchedule] on a day of January 1999.
func Day(n int) time.Time { return time.Date(1999, 1, n, 3, 0, 0, 0, time.UTC) }

// RunSchedules runs the schedules of box once, as if it were an hour after the due time of a day.
func RunSchedules(ctx context.Context, box *outbox.Outbox, day int) error {
	return outboxlink.Of(box).RecordDue(ctx, time.Until(Day(day).Add(time.Hour)))
}
