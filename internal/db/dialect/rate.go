package dialect

import "time"

const (
	// RateRows is how many of a table's latest rows are read to find a rate.
	RateRows = 3_000
	// RateTime is the time for which rates are counted.
	RateTime = time.Hour
)

// RateWithin returns the time that a count covers if it has read rows rows, the oldest of that age. It
// is shorter than [RateTime] if there were more rows than [RateRows] in that time.
func RateWithin(rows int, oldest time.Duration) time.Duration {
	if rows < RateRows || oldest > RateTime {
		return RateTime
	}
	return max(oldest, time.Second)
}
