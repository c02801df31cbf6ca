package recurrence

import (
	"fmt"
	"strings"
	"time"
)

// clockTolerance is how far a clock may go back without a report. The clocks of a primary and its
// standby differ a little.
const clockTolerance = time.Minute

// Ahead reports whether coming due times will get no event, because the clock has gone back since the
// row was written. A process does not correct the row, because it cannot know which time was right.
func (s State) Ahead(now time.Time) bool {
	done := time.Unix(s.Done, 0)
	if done.Sub(now) <= clockTolerance {
		return false
	}
	next := Rule{zone: time.UTC}.former(s.Rule).Next(now)
	return !next.IsZero() && !next.After(done)
}

// AheadRemedy says what to do about a schedule that is [State.Ahead]. prefix is that of the tables.
func AheadRemedy(prefix, source, name string) string {
	return fmt.Sprintf("if the database's clock is now correct, restart the schedule: DELETE FROM %soutbox_recurring WHERE source = '%s' AND name = '%s'",
		prefix, strings.ReplaceAll(source, "'", "''"), name)
}
