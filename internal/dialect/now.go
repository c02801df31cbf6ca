package dialect

// NowMicros is an expression for statements: the time of {now} in microseconds since 1970.
const NowMicros = `{sqlite $0}{postgres CAST(extract(epoch FROM clock_timestamp()) * 1000000 AS bigint)}` +
	`{mysql TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6))}`
