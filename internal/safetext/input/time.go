package input

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"time"
)

// timeLayouts are the accepted forms of a time, with a T between date and time of day.
var timeLayouts = []string{time.RFC3339, "2006-01-02T15:04Z07:00", "2006-01-02T15:04:05", "2006-01-02T15:04", time.DateOnly}

// withDays matches a duration that begins with a number of days.
var withDays = regexp.MustCompile(`^(\d{1,5}(?:\.\d+)?)d(\d.*)?$`)

// Time parses a time such as "2026-01-31 08:00", or a duration before now such as "2h" or "2d". A time
// without an offset is in UTC. An empty text is the zero time.
func Time(text string, now time.Time) (time.Time, error) {
	if text = strings.TrimSpace(text); text == "" {
		return time.Time{}, nil
	}
	if d, err := time.ParseDuration(text); err == nil {
		return now.Add(-d), nil
	}
	if m := withDays.FindStringSubmatch(text); m != nil {
		hourPerDay, _ := time.ParseDuration(m[1] + "h") // the pattern guarantees a valid number
		if rest, err := time.ParseDuration(cmp.Or(m[2], "0")); err == nil {
			return now.Add(-24 * hourPerDay).Add(-rest), nil
		}
	}
	for _, layout := range timeLayouts {
		if at, err := time.Parse(layout, strings.Replace(text, " ", "T", 1)); err == nil {
			return at, nil
		}
	}
	return time.Time{}, fmt.Errorf("%.40q is neither a time nor a duration; write 2026-01-31, 2026-01-31 08:00 (UTC), 2026-01-31T08:00:00Z, 2h or 2d", text)
}
