// Package cronrules_test compares the times of cron rules with those of v0.5.0. It is in this module so
// that users do not depend on the parser of that release.
package cronrules_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
	_ "time/tzdata" // for machines without zones

	"github.com/robfig/cron/v3"

	"github.com/seambus/seambus/internal/events/recurrence"
)

// parser is that of v0.5.0.
var parser = cron.NewParser(cron.SecondOptional | cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow | cron.Descriptor)

func TestCorrectRulesKeepTheTimesOfTheRelease(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	d := dice{rand.New(rand.NewPCG(seed, 0))}
	for _, name := range []string{"UTC", "Europe/Berlin", "America/New_York", "America/Santiago", "Australia/Lord_Howe", "Asia/Kathmandu"} {
		zone, err := time.LoadLocation(name)
		if err != nil {
			t.Fatal(err)
		}
		for range 500 {
			text := d.rule()
			spec, err := parser.Parse(text)
			if err != nil {
				t.Fatalf("the release refuses %q: %v", text, err)
			}
			if spec.Next(time.Unix(0, 0).UTC()).IsZero() {
				continue // the release has refused it as never due
			}
			old := released{zone, spec.(*cron.SpecSchedule)}
			rule, err := recurrence.Parse(text, zone)
			if err != nil {
				t.Fatal(err)
			}
			old.compare(t, rule, d.start(zone))
		}
	}
}

var (
	firstMeaning = regexp.MustCompile(`write "([^"]+)" for the first meaning`)
	quoted       = regexp.MustCompile(`"([^"]+)"`)
)

func TestOnlyRulesThatTheReleaseHasMisreadAreRefused(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	d := dice{rand.New(rand.NewPCG(seed, 0))}
	var warned, refused int
	for range 3000 {
		text := d.anyRule()
		spec, err := parser.Parse(text)
		if err != nil || spec.Next(time.Unix(0, 0).UTC()).IsZero() {
			continue
		}
		old := released{time.UTC, spec.(*cron.SpecSchedule)}
		rule, err := recurrence.Parse(text, time.UTC)
		if (err != nil) != misread(text) {
			t.Fatalf("%q gives the error %v, but misread is %t", text, err, misread(text))
		}
		if err != nil {
			refused++
			continue
		}
		old.compare(t, rule, d.start(time.UTC))
		if rule.Warning() == "" {
			continue
		}
		warned++
		_, advice, _ := strings.Cut(rule.Warning(), "has two meanings")
		for _, m := range quoted.FindAllStringSubmatch(advice, -1) {
			advised, err := recurrence.Parse(m[1], time.UTC)
			if err != nil && !strings.Contains(err.Error(), "never due") || advised.Warning() != "" {
				t.Fatalf("%s\nThe advice gives the error %v and the warning %q", rule.Warning(), err, advised.Warning())
			}
			if first := firstMeaning.FindStringSubmatch(advice); first != nil && first[1] == m[1] {
				old.compare(t, advised, d.start(time.UTC))
			}
		}
	}
	if warned < 100 || refused < 10 {
		t.Errorf("only %d rules had a warning, and %d were refused", warned, refused)
	}
}

// misread reports whether the release has taken the minute for the second. That happened to rules of AWS, and to
// rules of crontab with a space in a list. text is a rule of [dice.anyRule].
func misread(text string) bool {
	fields := strings.Fields(text)
	if len(fields) != 6 {
		return false
	}
	_, err := parser.Parse(strings.Replace(text, ", ", ",", 1))
	if strings.Contains(text, ", ") && err == nil {
		return true
	}
	_, err = parser.Parse(strings.Join(fields[:5], " "))
	return fields[4] == "?" && fields[5][0] == '*' && err == nil
}

// compare fails the test unless rule has the same 20 times after at.
func (r released) compare(t *testing.T, rule recurrence.Rule, at time.Time) {
	t.Helper()
	for range 20 {
		got, want := rule.Next(at), r.Next(at)
		if want.IsZero() {
			return // the release has searched only five years
		}
		if !got.Equal(want) {
			t.Fatalf("%q after %v is due at %v, and was due at %v", rule, at, got, want)
		}
		at = want
	}
}

type dice struct{ *rand.Rand }

func (d dice) oneOf(all ...string) string { return all[d.IntN(len(all))] }

// start is mostly shortly before the clocks change.
func (d dice) start(zone *time.Location) time.Time {
	at := time.Date(2024, 1, 1+d.IntN(20*365), 0, 0, d.IntN(86400), 0, zone)
	if _, change := at.ZoneBounds(); !change.IsZero() && d.IntN(4) > 0 {
		return change.Add(-time.Duration(d.Int64N(int64(time.Minute << d.IntN(12)))))
	}
	return at
}

// rule returns a rule of crontab, or one with seconds that means the same in Spring and Quartz.
func (d dice) rule() string {
	day, weekday := d.field(1, 31, ""), d.field(0, 6, "SUN mon Tue WED THU FRI SAT")
	clock := d.field(0, 59, "") + " " + d.oneOf("*", d.field(0, 3, ""), d.field(0, 23, ""))
	month := d.oneOf("*", "*", d.field(1, 12, "JAN feb MAR APR MAY JUN JUL AUG SEP OCT NOV DEC"))
	switch d.IntN(8) {
	case 0:
		return d.oneOf("@hourly", "@daily", "@midnight", "@weekly", "@monthly", "@yearly", "@annually")
	case 1: // either of the two
		return fmt.Sprintf("%s %d,15 %s %d", clock, 1+d.IntN(31), month, d.IntN(7))
	case 2:
		return fmt.Sprintf("%s %s ? %s %s", d.field(0, 59, ""), clock, month, d.oneOf("*", "MON-FRI", "SUN,WED", "0"))
	case 3, 4:
		day = "*"
	case 5:
		weekday = d.oneOf("*", "?")
	default:
		day, weekday = "*", "*"
	}
	return d.oneOf("", d.field(0, 59, "")+" ") + strings.Join([]string{clock, day, month, weekday}, " ")
}

// anyRule combines fields without regard to their meaning in other programs.
func (d dice) anyRule() string {
	fields := []string{
		d.oneOf("0", "0", d.field(0, 59, ""), "*/90"),
		d.oneOf(d.field(0, 23, ""), d.field(0, 59, ""), d.field(0, 59, ""), "*/90", "5-10/61"),
		d.oneOf(d.field(0, 23, ""), d.field(0, 23, ""), "9", "3,6/36"),
		d.oneOf("*", "?", "?", d.field(1, 31, ""), d.field(1, 12, ""), d.oneOf("1-7", "15-21", "*/1", "?/2", "*/40", "5,*")),
		d.oneOf("*", "*", "*", d.field(1, 12, "JAN feb MAR APR MAY JUN JUL AUG SEP OCT NOV DEC"), "2"),
		d.oneOf("*", "?", d.field(0, 6, ""), d.field(0, 6, "SUN mon Tue WED THU FRI SAT")),
	}
	switch d.IntN(10) {
	case 0:
		fields[4] = "?"
	case 1:
		fields[1], fields[2], fields[4] = strconv.Itoa(d.IntN(60))+",", strconv.Itoa(d.IntN(24)), "*"
	}
	return strings.Join(fields[d.IntN(3)/2:], " ")
}

func (d dice) field(low, high int, names string) string {
	value := func(n int) string {
		if names != "" && d.IntN(2) == 0 {
			return strings.Fields(names)[n-low]
		}
		return strconv.Itoa(n)
	}
	item := func() string {
		from := low + d.IntN(high-low+1)
		to := from + d.IntN(high-from+1)
		step := "/" + strconv.Itoa(1+d.IntN(high-low+1))
		return d.oneOf(value(from), value(from), value(from)+"-"+value(to), value(from)+"-"+value(to)+step, value(from)+step, "*"+step)
	}
	return d.oneOf("*", item(), item(), item()+","+item())
}

const allHours = 1<<24 - 1

// released has the code of v0.5.0. Do not change it.
type released struct {
	zone *time.Location
	spec *cron.SpecSchedule
}

func (r released) Next(t time.Time) time.Time {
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

func (r released) nextShown(t time.Time) time.Time {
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
func (r released) reached(wall time.Time) time.Time {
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
func (r released) period(t time.Time) (offset time.Duration, end time.Time) {
	local := t.In(r.zone)
	_, seconds := local.Zone()
	if _, end = local.ZoneBounds(); !end.IsZero() && !end.After(t) { // as on the last day of a leap year, beyond the zone's table
		end = t.Add(time.Hour)
	}
	return time.Duration(seconds) * time.Second, end
}
