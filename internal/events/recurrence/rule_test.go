package recurrence_test

import (
	"slices"
	"strings"
	"testing"
	"time"
	_ "time/tzdata" // for machines without zones

	"github.com/seambus/seambus/internal/events/recurrence"
)

func rule(t *testing.T, text, zone string) recurrence.Rule {
	t.Helper()
	in, err := time.LoadLocation(zone)
	if err != nil {
		t.Fatal(err)
	}
	r, err := recurrence.Parse(text, in)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// The expected times come from watching the clock every quarter of an hour. 2040 is a leap year beyond the
// tables of most zones.
func TestRulesAreDueWhenSomeoneWhoWatchesTheClockSaysSo(t *testing.T) {
	t.Parallel()
	const tick = 15 * time.Minute
	for text, c := range map[string]struct {
		shows    func(wall time.Time) bool
		eachTime bool
	}{
		"30 2 * * *": {shows: func(w time.Time) bool { return w.Hour() == 2 && w.Minute() == 30 }},
		"@daily":     {shows: func(w time.Time) bool { return w.Hour() == 0 && w.Minute() == 0 }},
		"15,45 1-3 * * 0": {shows: func(w time.Time) bool {
			return w.Weekday() == 0 && w.Hour() >= 1 && w.Hour() <= 3 && w.Minute()%30 == 15
		}},
		"45 * * * *": {shows: func(w time.Time) bool { return w.Minute() == 45 }, eachTime: true},
	} {
		for _, name := range []string{"Europe/Berlin", "America/Santiago", "Australia/Lord_Howe"} {
			zone, _ := time.LoadLocation(name)
			wall := func(at time.Time) time.Time {
				l := at.In(zone)
				return time.Date(l.Year(), l.Month(), l.Day(), l.Hour(), l.Minute(), 0, 0, time.UTC)
			}
			from := time.Date(2040, 1, 15, 0, 0, 0, 0, time.UTC)
			until := from.AddDate(1, 0, 0)
			var want, got []int64
			for at, reached := from.Add(tick), wall(from); !at.After(until); at = at.Add(tick) {
				due := c.eachTime && c.shows(wall(at))
				for ; !c.eachTime && reached.Before(wall(at)); reached = reached.Add(tick) {
					due = due || c.shows(reached.Add(tick))
				}
				if due {
					want = append(want, at.Unix())
				}
			}
			r := rule(t, text, name)
			for at := r.Next(from); !at.After(until); at = r.Next(at) {
				got = append(got, at.Unix())
			}
			if len(want) < 52 || !slices.Equal(got, want) {
				t.Errorf("%s in %s is due %d times, want %d, or at other times", text, name, len(got), len(want))
			}
		}
	}
}

func TestWrongRulesAreRefusedWithTheReason(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"":                          "write minute, hour",
		"30 2 * *":                  "write minute, hour",
		"0 0 * * 8":                 "write minute, hour",
		"0 , * * *":                 "only a comma",
		"0 0 30 2 *":                "never due",
		"TZ=UTC":                    "contains a time zone",
		"CRON_TZ=UTC 0 0 * * *":     "contains a time zone",
		"@every_start 1h":           "no fixed times",
		strings.Repeat("1,", 1<<10): "at most 255",
	} {
		if _, err := recurrence.Parse(text, time.UTC); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.30q gives %v, want %q", text, err, want)
		}
	}
	for _, zone := range []*time.Location{nil, time.Local} { //nolint:gosmopolitan // it must be refused
		if _, err := recurrence.Parse("0 0 29 2 *", zone); err == nil || strings.Contains(err.Error(), "never") {
			t.Errorf("the zone %v gives %v", zone, err)
		}
	}
}
