package outbox_test

import (
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/outbox"
)

func TestNextDueHasTheTimesAndErrorsOfEvery(t *testing.T) {
	t.Parallel()
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		rule        string
		zone        *time.Location
		after, want string
	}{
		{"0 9 * * *", time.UTC, "2026-01-01T00:00:00+05:00", "2026-01-01T09:00:00Z"},
		{"30 2 * * *", berlin, "2026-03-29T00:00:00Z", "2026-03-29T03:00:00+02:00"}, // the clock skips 02:30
		{"30 2 * * *", berlin, "2026-10-25T00:00:00Z", "2026-10-25T02:30:00+02:00"}, // the clock shows it twice
		{"30 2 * * *", berlin, "2026-10-25T00:30:00Z", "2026-10-26T02:30:00+01:00"},
		{"@every 24h", time.UTC, "2026-01-01T07:12:00Z", "2026-01-02T00:00:00Z"},
		{"0 9 30 2 *", time.UTC, "2026-01-01T00:00:00Z", "is never due"},
		{outbox.ScheduleOff, time.UTC, "2026-01-01T00:00:00Z", "is never due"},
		{"", time.UTC, "2026-01-01T00:00:00Z", "write minute, hour"},
		{"@daily", nil, "2026-01-01T00:00:00Z", "the zone is nil"},
	} {
		after, _ := time.Parse(time.RFC3339, c.after)
		due, err := outbox.NextDue(c.rule, c.zone, after)
		got := due.Format(time.RFC3339)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%q after %s: %s, want %s", c.rule, c.after, got, c.want)
		}
	}
}
