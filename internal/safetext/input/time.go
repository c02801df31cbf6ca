package input

import (
	"fmt"
	"time"
)

// Time parses a time, or a duration before now. An empty text is the zero time.
func Time(text string, now time.Time) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	if d, err := time.ParseDuration(text); err == nil {
		return now.Add(-d), nil
	}
	at, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return at, fmt.Errorf("%.40q is neither a time in RFC 3339 nor a duration; write 2026-01-31T08:00:00Z or 2h", text)
	}
	return at, nil
}
