// Package recurrence computes when a recurring event is due. It has no state and no clock.
//
// rule.go reads a cron rule and finds its times in a zone. plan.go decides what a process does with a
// schedule's row. The outbox stores the rows, and records the events.
package recurrence

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/robfig/cron/v3"
)

// Off is the rule of a schedule that is turned off.
const Off = "off"

const (
	maxRuleBytes = 255
	allHours     = 1<<24 - 1
	ruleRemedy   = `write minute, hour, day, month and weekday, as in "30 2 * * MON-FRI"; Sunday is 0 or SUN`
)

var parser = cron.NewParser(cron.SecondOptional | cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow | cron.Descriptor)

// Rule is a cron rule in a time zone. The zero value is [Off].
type Rule struct {
	text string
	zone *time.Location
	spec *cron.SpecSchedule // it gets only times in UTC, because it miscounts when clocks change
}

// Parse returns the rule, or all of its problems. The rule [Off] needs no zone.
func Parse(text string, zone *time.Location) (Rule, error) {
	if text == Off {
		return Rule{}, nil
	}
	spec, err := parse(text)
	if zone == nil || zone.String() == "Local" { // processes may have different local zones
		err = errors.Join(err, errors.New(`the zone is nil or Local: pass time.UTC, or the result of time.LoadLocation("Europe/Berlin")`))
	}
	return Rule{strings.Join(strings.Fields(text), " "), zone, spec}, err
}

func parse(text string) (*cron.SpecSchedule, error) {
	switch {
	case len(text) > maxRuleBytes:
		return nil, fmt.Errorf("the rule has %d bytes, want at most %d", len(text), maxRuleBytes)
	case strings.Contains(text, "TZ="): // the parser may panic
		return nil, fmt.Errorf("the rule %q contains a zone: give the zone separately", text)
	}
	parsed, err := parser.Parse(strings.TrimSpace(text))
	if err != nil {
		return nil, fmt.Errorf("the rule %q is wrong (%w): %s", text, err, ruleRemedy)
	}
	spec, ok := parsed.(*cron.SpecSchedule)
	switch {
	case !ok:
		return nil, fmt.Errorf("the rule %q has no fixed times, so processes would not agree on them: %s", text, ruleRemedy)
	case spec.Next(time.Unix(0, 0).UTC()).IsZero(): // it searches five years, which include a leap year
		return nil, fmt.Errorf("the rule %q is never due: check its day and month", text)
	}
	return spec, nil
}

// String returns the rule with its zone.
func (r Rule) String() string {
	if r.spec == nil {
		return Off
	}
	return r.text + " " + r.zone.String()
}

// Next returns the first due time after t, in the rule's zone. It returns zero if the rule is not due again.
//
// A rule with fixed hours follows the calendar: a time that the clock skips is due when the clock jumps,
// and a time that it shows twice is due the first time. A rule for all hours is due whenever the clock shows
// one of its times, so its intervals stay the same.
func (r Rule) Next(t time.Time) time.Time {
	switch {
	case r.spec == nil:
		return time.Time{}
	case r.spec.Hour&allHours == allHours:
		return r.nextShown(t)
	}
	offset, _ := r.period(t)
	for wall := r.spec.Next(t.UTC().Add(offset)); !wall.IsZero(); wall = r.spec.Next(wall) {
		if due := r.reached(wall); due.After(t) {
			return due.In(r.zone)
		}
	}
	return time.Time{}
}

func (r Rule) nextShown(t time.Time) time.Time {
	for within := t; ; {
		offset, end := r.period(within)
		wall := r.spec.Next(t.UTC().Add(offset))
		if wall.IsZero() {
			return wall
		}
		if due := wall.Add(-offset); end.IsZero() || due.Before(end) {
			return due.In(r.zone)
		}
		within = end
		t = end.Add(-time.Second)
	}
}

// reached returns the first moment at which the zone's clock shows wall or a later time.
func (r Rule) reached(wall time.Time) time.Time {
	for from := wall.Add(-24 * time.Hour); ; { // no zone is a whole day ahead
		offset, end := r.period(from)
		switch at := wall.Add(-offset); {
		case at.Before(from):
			return from
		case end.IsZero(), at.Before(end):
			return at
		}
		from = end
	}
}

// period returns the zone's offset at t, and when it changes next. The end is zero if it never does.
func (r Rule) period(t time.Time) (offset time.Duration, end time.Time) {
	local := t.In(r.zone)
	_, seconds := local.Zone()
	if _, end = local.ZoneBounds(); !end.IsZero() && !end.After(t) { // as on the last day of a leap year, beyond the zone's table
		end = t.Add(time.Hour)
	}
	return time.Duration(seconds) * time.Second, end
}
