package outboxstore

import (
	"database/sql"
	"math"
	"time"
)

// in converts microseconds from now, by the database's clock, to a time by this process's clock.
func in(micros int64) time.Time { return time.Now().Add(duration(micros)) }

// duration limits microseconds to the range of [time.Duration]: another program may have written
// the year 9999 for "never".
func duration(micros int64) time.Duration {
	const most = math.MaxInt64 / int64(time.Microsecond)
	return time.Duration(min(max(micros, -most), most)) * time.Microsecond
}

// inIf is like in, but returns zero for NULL.
func inIf(micros sql.NullInt64) time.Time {
	if !micros.Valid {
		return time.Time{}
	}
	return in(micros.Int64)
}

// until returns the microseconds from now to t. It returns zero if t has passed.
func until(t time.Time) int64 { return max(time.Until(t), 0).Microseconds() }

// relativeTime scans microseconds from now, as [inIf] converts them.
type relativeTime time.Time

// Scan implements [sql.Scanner].
func (t *relativeTime) Scan(value any) error {
	var micros sql.NullInt64
	err := micros.Scan(value)
	*t = relativeTime(inIf(micros))
	return err
}
