package recurrence_test

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/events/recurrence"
)

func TestRulesMeanWhatTheirAuthorsMean(t *testing.T) {
	t.Parallel()
	thursday := time.Date(2032, 1, 1, 12, 0, 0, 0, time.UTC)
	for text, want := range map[string]string{
		"0 2 * * 7":            "01-04 02:00, 01-11 02:00, 01-18 02:00",
		"0 2 * * 6-7":          "01-03 02:00, 01-04 02:00, 01-10 02:00",
		"0 2 * * SAT-SUN":      "01-03 02:00, 01-04 02:00, 01-10 02:00",
		"0 2 L * *":            "01-31 02:00, 02-29 02:00, 03-31 02:00",
		"0 0 2 LW * ?":         "01-30 02:00, 02-27 02:00, 03-31 02:00",
		"0 0 2 ? * FRIL":       "01-30 02:00, 02-27 02:00, 03-26 02:00",
		"0 0 2 * * 5L":         "01-30 02:00, 02-27 02:00, 03-26 02:00",
		"0 2 * * MON#1":        "01-05 02:00, 02-02 02:00, 03-01 02:00",
		"0 2 1 JUL *":          "07-01 02:00, 07-01 02:00, 07-01 02:00",
		"0 2 3 * MON":          "01-03 02:00, 01-05 02:00, 01-12 02:00",
		"0 0 2 * * 1":          "01-05 02:00, 01-12 02:00, 01-19 02:00",
		"0 0 2 ? * MON-FRI":    "01-02 02:00, 01-05 02:00, 01-06 02:00",
		"0 0 2 ? * 0":          "01-04 02:00, 01-11 02:00, 01-18 02:00",
		"0 2 * * * *":          "01-01 12:02, 01-01 13:02, 01-01 14:02",
		"*/60 * * * *":         "01-01 13:00, 01-01 14:00, 01-01 15:00",
		"0 3,15\n  * * *\n":    "01-01 15:00, 01-02 03:00, 01-02 15:00",
		"@every 90m":           "01-01 13:30, 01-01 15:00, 01-01 16:30",
		"\t@every   1h30m0s\n": "01-01 13:30, 01-01 15:00, 01-01 16:30",
	} {
		preview := rule(t, text, "UTC").Preview(thursday)
		if got := regexp.MustCompile(`\w+ \d+-([\d-]+)T(\d+:\d+):00Z`).ReplaceAllString(preview, "$1 $2"); got != want {
			t.Errorf("%q is due %s, want %s", text, got, want)
		}
	}
}

func TestMisleadingRulesAreRefusedWithTheRuleToWrite(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ text, cause, write string }{
		{"0 2 * * ? *", "AWS", "0 2 * * *"},
		{"0 2 ? * 2-6 *", "AWS", "0 2 * * MON-FRI"},
		{"0 2 ? * 1 *", "AWS", "0 2 * * SUN"},
		{"0 2 1 1 ? 2040", "RecordAt", "0 2 1 1 *"},
		{"cron(15 10 ? * 6L *)", "AWS", "15 10 * * FRIL"},
		{"cron(0 3, 15 ? * 3#2 *)", "AWS", "0 3,15 * * TUE#2"},
		{"rate(5 minutes)", "interval", "@every 5m"},
		{"rate(1 day)", "interval", "@every 24h"},
		{"@every 7d", "interval", "@every 168h"},
		{"@every 1500ms", "whole seconds", "@every 1h30m"},
		{"@every -1h", "whole seconds", "@every 1h30m"},
		{"0 0 12 ? * 2", "Quartz", "0 0 12 * * MON"},
		{"0 0 12 ? * 2", "Spring", "0 0 12 * * TUE"},
		{"0 0 12 ? * 7", "Quartz", "0 0 12 * * SAT"},
		{"0 0 12 ? * 6#3", "Quartz", "0 0 12 * * FRI#3"},
		{"0 0 12 ? * 2-6 *", "seventh field", "0 0 12 * * MON-FRI"},
		{"0 3, 15 * * *", "space", "0 3,15 * * *"},
		{"0 3 ,15 * * *", "space", "0 3,15 * * *"},
		{"0 3,\n  9, 15 * * *", "space", "0 3,9,15 * * *"},
		{"0 9 - 17 * * *", "space", "0 9-17 * * *"},
		{"0 2 * * * /usr/bin/report --all", "command", "0 2 * * *"},
		{"0 2 * * * report", "command", "0 2 * * *"},
		{"0 2 * * 1 # weekly, at night", "comment", "0 2 * * 1"},
		{"@daily root report", "command", "@daily"},
		{"0 2 * * *\n0 14 * * *\n", "two rules", "0 14 * * *"},
		{"0 0 2 13 * FRI", "both must match", "0 0 2 * * FRI"},
		{"0 2 */2 * MON", "both must match", "0 2 * * MON"},
		{"0 2 1-7 * MON", "weekday of the month", "0 2 * * MON#1"},
		{"*/90 * * * *", "step", "@every 90m"},
		{"0 0 */36 * * *", "step", "@every 36h"},
		{"0 0 2 * * Monday", "wrong", "30 2 * * MON-FRI"}, // without its last word, it would be due once a month
		{"0 0 2 ? * L", "wrong", "30 2 * * MON-FRI"},
		{"@reboot", "wrong", "30 2 * * MON-FRI"},
	} {
		_, err := recurrence.Parse(c.text, time.UTC)
		if err == nil || !strings.Contains(err.Error(), c.cause) || !strings.Contains(err.Error(), `"`+c.write+`"`) {
			t.Errorf("%q gives %v, want %q and %q", c.text, err, c.cause, c.write)
		}
		rule(t, c.write, "UTC")
	}
}

// The interval does not divide a day, and the clocks in Berlin change on the 28th.
func TestProcessesAgreeOnTheTimesOfAnInterval(t *testing.T) {
	t.Parallel()
	const seconds = 7 * 60 * 60
	first := time.Date(2032, 3, 27, 0, 0, 0, 0, time.UTC)
	for start := first; start.Before(first.AddDate(0, 0, 3)); start = start.Add(1001*time.Second + time.Millisecond) {
		due := rule(t, "@every 7h", "Europe/Berlin").Next(start)
		if due.Unix() != (start.Unix()/seconds+1)*seconds {
			t.Fatalf("a process that starts at %v is due at %v", start, due)
		}
	}
}
