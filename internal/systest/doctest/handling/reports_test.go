package handling_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/outbox"
)

type ReportDue struct{ Day string }

func (ReportDue) EventType() string    { return "report.due" }
func (ReportDue) PartitionKey() string { return "report" }

var Reports = event.NewTopic("reports", ReportDue{})

func scheduleReports(box *outbox.Outbox, berlin *time.Location) {
	box.Every("nightly-report", "30 2 * * *", berlin, Reports, func(due time.Time) event.Event {
		return ReportDue{Day: due.Format(time.DateOnly)}
	})
}

func TestReportIsDueEachNight(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := bustest.New(t)
		scheduleReports(k.Outbox(), time.UTC)
		k.Start()
		k.Advance(3 * 24 * time.Hour)
		k.Recorded().Type("report.due").Want(3)
	})
}
