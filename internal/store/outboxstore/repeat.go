package outboxstore

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"
	"time"
)

const (
	// timestampPattern matches a JSON string in RFC 3339 format, both in Go and in PostgreSQL.
	timestampPattern = `"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:\d\d)"`
	repeatTolerance  = time.Minute
)

var timestamp = regexp.MustCompile(timestampPattern)

func hasTimestamps(payload []byte) bool { return timestamp.Match(payload) && json.Valid(payload) }

// IsRepeat reports whether a payload equals one that was recorded earlier, except for JSON timestamps that
// have advanced by the elapsed time. That accepts "now" and "in 14 days", but not a rescheduled appointment.
func IsRepeat(payload, earlier []byte, elapsed time.Duration) bool {
	if bytes.Equal(payload, earlier) {
		return true
	}
	if !hasTimestamps(payload) || !slices.Equal(timestamp.Split(string(payload), -1), timestamp.Split(string(earlier), -1)) {
		return false
	}
	return slices.EqualFunc(timestamp.FindAll(payload, -1), timestamp.FindAll(earlier, -1), func(a, b []byte) bool {
		var now, then time.Time
		return bytes.Equal(a, b) ||
			now.UnmarshalJSON(a) == nil && then.UnmarshalJSON(b) == nil && now.Sub(then.Add(elapsed)).Abs() <= repeatTolerance
	})
}

// isNoRepeat negates [IsRepeat] in PostgreSQL, for a stored row and the payload $7. $9 is timestampPattern, and
// $10 is repeatTolerance in seconds.
const isNoRepeat = `(regexp_split_to_array(encode(CAST($7 AS bytea), 'escape'), $9) <> regexp_split_to_array(encode(payload, 'escape'), $9)
  OR EXISTS (SELECT FROM ROWS FROM (regexp_matches(encode(CAST($7 AS bytea), 'escape'), $9, 'g'), regexp_matches(encode(payload, 'escape'), $9, 'g')) AS t (a, b)
    WHERE CASE WHEN a <> b THEN abs(date_part('epoch',
      (CAST(btrim(a[1], '"') AS timestamptz) - CAST(btrim(b[1], '"') AS timestamptz)) - (clock_timestamp() - created_at))) > $10 END))`
