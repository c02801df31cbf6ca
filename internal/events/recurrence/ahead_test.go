package recurrence_test

import (
	"testing"
	"time"

	"github.com/seambus/seambus/internal/events/recurrence"
)

func TestRowIsAheadIfItCostsADueTimeAndMoreThanAMinute(t *testing.T) {
	t.Parallel()
	for row, want := range map[recurrence.State]bool{
		{Rule: "* * * * * * UTC", Done: 60}: false,
		{Rule: "* * * * * * UTC", Done: 61}: true,
		{Rule: "0 * * * * UTC", Done: 3599}: false,
		{Rule: "0 * * * * UTC", Done: 3600}: true,
		{Rule: recurrence.Off, Done: 3600}:  false,
	} {
		if got := row.Ahead(time.Unix(0, 0)); got != want {
			t.Errorf("%+v: got %v, want %v", row, got, want)
		}
	}
}
