package dialect

import "time"

// NowMicros is an expression for statements: the time of {now} in microseconds since 1970.
const NowMicros = `{sqlite $0}{postgres CAST(extract(epoch FROM clock_timestamp()) * 1000000 AS bigint)}` +
	`{mysql TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6))}`

// Micros converts t to the format in the databases: microseconds since 1970, or zero for the zero
// time.
func Micros(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMicro()
}

// Time converts a result of [Micros] back.
func Time(micros int64) time.Time {
	if micros == 0 {
		return time.Time{}
	}
	return time.UnixMicro(micros).UTC()
}
