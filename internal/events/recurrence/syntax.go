package recurrence

import (
	"errors"
	"fmt"
	"math/bits"
	"regexp"
	"strconv"
	"strings"
	"time"

	cron "github.com/netresearch/go-cron"
)

// The library reads rules and finds their times. This file refuses the rules that the library would read
// in another way than their author means, and finds the rule to write instead.

const (
	maxRuleBytes = 255
	ruleRemedy   = `write minute, hour, day, month and weekday, as in "30 2 * * MON-FRI"`
	// searchYears covers the longest gap of a rule, which is that between two fifth Mondays of February.
	searchYears = 40
)

// RobfigCompat keeps the times of the rules that earlier releases accepted.
var parser = cron.MustNewParser(cron.SecondOptional | cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow | cron.Descriptor |
	cron.Extended | cron.RobfigCompat).WithMaxSearchYears(searchYears)

var (
	spaceInList  = regexp.MustCompile(`, [^*?]| ,`)
	spacedSign   = regexp.MustCompile(` ?([,/-]) ?`)
	awsCron      = regexp.MustCompile(`(?i)^cron ?\((.*)\)$`)
	interval     = regexp.MustCompile(`(?i)^(?:rate ?\( ?|@every )(\d{1,6}) ?(second|minute|hour|day|d)s? ?\)?$`)
	years        = regexp.MustCompile(`^\d{4}\b`)
	lastWeekday  = regexp.MustCompile(`(?i)\b([0-7]|SUN|MON|TUE|WED|THU|FRI|SAT)L\b`)
	weekdayDigit = regexp.MustCompile(`(^|[,-])\d+`) // not a step, and not the n of #n
	weekdayWord  = regexp.MustCompile(`(?i)^(SUN|MON|TUE|WED|THU|FRI|SAT|L$)`)
	weekOfMonth  = map[string]string{"1-7": "#1", "8-14": "#2", "15-21": "#3", "22-28": "#4"}
)

// parse reads a rule whose fields are separated by single spaces.
func parse(text string) (cron.Schedule, error) {
	switch {
	case len(text) > maxRuleBytes:
		return nil, fmt.Errorf("the rule has %d bytes, want at most %d", len(text), maxRuleBytes)
	case strings.Contains(text, "TZ="):
		return nil, fmt.Errorf("the rule %q contains a zone: give the zone separately", text)
	}
	schedule, err := read(text)
	if err != nil {
		return nil, fmt.Errorf("the rule %q %w", text, explain(text, err))
	}
	return schedule, nil
}

// read returns an error that continues the sentence "the rule ...".
func read(text string) (cron.Schedule, error) {
	fields := strings.Fields(text)
	if duration, ok := strings.CutPrefix(text, "@every "); ok {
		return every(duration)
	}
	if spaceInList.MatchString(text) {
		return nil, errors.New("has a space in a list, which begins another field: " + ruleRemedy)
	}
	if isAWS(fields) {
		return nil, fromAWS(fields)
	}
	spec, err := calendar(fields)
	if err != nil {
		return nil, err
	}
	if len(fields) > 1 {
		if err := ambiguity(fields, spec); err != nil {
			return nil, err
		}
	}
	if spec.Next(time.Unix(0, 0).UTC()).IsZero() {
		return nil, errors.New("is never due: check its day and month; L is the last day of a month")
	}
	return spec, nil
}

// every counts from 1970, and not from the start of a process, so that all processes agree on the times.
func every(duration string) (cron.Schedule, error) {
	d, err := time.ParseDuration(duration)
	if err != nil || d < time.Second || d%time.Second != 0 {
		return nil, errors.New(`needs an interval of whole seconds, with the units h, m and s: write it as in "@every 1h30m"`)
	}
	return cron.EveryAligned(d), nil
}

func calendar(fields []string) (*cron.SpecSchedule, error) {
	parsed, err := parser.Parse(lastWeekday.ReplaceAllString(strings.Join(fields, " "), "$1#L")) // the library writes FRIL as FRI#L
	if err != nil {
		return nil, fmt.Errorf("is wrong (%w): %s", err, ruleRemedy)
	}
	spec, ok := parsed.(*cron.SpecSchedule)
	if !ok {
		return nil, errors.New("has no fixed times: " + ruleRemedy)
	}
	return spec, nil
}

// isAWS reports whether six fields end with the year. AWS demands a ? as the day or the weekday. With
// seconds in front, these fields would be the hour and the month, where Spring and Quartz allow no ?.
func isAWS(fields []string) bool {
	return len(fields) == 6 && (fields[2] == "?" || fields[4] == "?" || years.MatchString(fields[5]))
}

func fromAWS(fields []string) error {
	return withoutYear("has the form of AWS, with the year as its sixth field", fields)
}

// withoutYear refuses a rule of AWS or Quartz that ends with the year.
func withoutYear(cause string, fields []string) error {
	last := len(fields) - 1
	rule := withNames(fields[:last], 1)
	switch _, err := read(rule); {
	case err != nil:
		return fmt.Errorf("%s: %s", cause, ruleRemedy)
	case fields[last] != "*":
		return fmt.Errorf("%s: write %q, which is due in every year, or call Outbox.RecordAt for a single time", cause, rule)
	}
	return fmt.Errorf("%s: write %q", cause, rule)
}

// withNames returns the rule with * for ?, and with names for the numbers of weekdays. sunday is the number
// of Sunday. A number that is not a weekday makes the result invalid.
func withNames(fields []string, sunday int) string {
	last := len(fields) - 1
	weekdays := weekdayDigit.ReplaceAllStringFunc(fields[last], func(match string) string {
		digits := strings.TrimLeft(match, ",-")
		n, err := strconv.Atoi(digits)
		if err != nil || n < sunday || n > 7 {
			return match + "!"
		}
		return strings.TrimSuffix(match, digits) + strings.ToUpper(time.Weekday((n - sunday) % 7).String()[:3])
	})
	if weekdays == "L" { // in Quartz and AWS, the last day of the week
		weekdays = "SAT"
	}
	return strings.ReplaceAll(strings.Join(fields[:last], " ")+" "+weekdays, "?", "*")
}

// ambiguity returns an error if five or six valid fields may mean other times than those of spec.
func ambiguity(fields []string, spec *cron.SpecSchedule) error {
	if err := longStep(fields); err != nil {
		return err
	}
	n := len(fields)
	day, weekday := fields[n-3], fields[n-1]
	if n == 6 && day == "?" { // Quartz demands the ?, and Spring allows it
		quartz, spring := withNames(fields, 1), withNames(fields, 0)
		other, err := calendar(strings.Fields(quartz))
		if err == nil && quartz != spring && (other.Dow != spec.Dow || len(spec.DowConstraints) > 0) {
			return fmt.Errorf("has a number as its weekday, and 1 is Sunday in Quartz but Monday in Spring: write %q for Quartz, or %q for Spring", quartz, spring)
		}
	}
	if isAny(day) || isAny(weekday) {
		return nil
	}
	with := func(day, weekday string) string {
		return strings.Join(fields[:n-3], " ") + " " + day + " " + fields[n-2] + " " + weekday
	}
	if nth, ok := weekOfMonth[day]; ok && bits.OnesCount64(spec.Dow) == 1 && !strings.ContainsAny(weekday, ",-/#") {
		return fmt.Errorf("would be due on each of these days and also on each such weekday: write %q for that weekday of the month", with("*", weekday+nth))
	}
	// In crontab one of the two must match, unless one begins with *. In Spring both must match.
	if n == 6 || day[0] == '*' || weekday[0] == '*' {
		return fmt.Errorf("has a day and a weekday, and cron programs disagree on whether both must match: for both, write %q and test the day in the handler; "+
			"for either, declare a second schedule with %q", with("*", weekday), with(day, "*"))
	}
	return nil
}

func isAny(field string) bool { return field == "*" || field == "?" || field == "*/1" }

// longStep refuses a step such as */90 for the minute. It would begin again in each hour.
func longStep(fields []string) error {
	units := []struct {
		name   string
		size   int
		length time.Duration
	}{{"second", 60, time.Second}, {"minute", 60, time.Minute}, {"hour", 24, time.Hour}, {"day", 31, 24 * time.Hour}}
	for i, unit := range units[6-len(fields):] {
		_, digits, _ := strings.Cut(fields[i], "/")
		if step, err := strconv.ParseInt(digits, 10, 16); err == nil && int(step) > unit.size {
			return fmt.Errorf("has a step of %d for the %s, which has only %d values: write %q", step, unit.name, unit.size, everyRule(time.Duration(step)*unit.length))
		}
	}
	return nil
}

func everyRule(d time.Duration) string {
	switch {
	case d%time.Hour == 0:
		return fmt.Sprintf("@every %dh", d/time.Hour)
	case d%time.Minute == 0:
		return fmt.Sprintf("@every %dm", d/time.Minute)
	}
	return fmt.Sprintf("@every %ds", d/time.Second)
}

// explain returns a better error than err if text is a rule of another program, or has a common mistake.
func explain(text string, err error) error {
	fields := strings.Fields(text)
	valid := func(fields ...string) bool {
		_, err := read(strings.Join(fields, " "))
		return err == nil
	}
	if m := awsCron.FindStringSubmatch(text); m != nil {
		inner := strings.Fields(spacedSign.ReplaceAllString(m[1], "$1"))
		if len(inner) != 6 {
			return errors.New("has the form of AWS, but not its six fields: " + ruleRemedy)
		}
		return fromAWS(inner)
	}
	if m := interval.FindStringSubmatch(strings.ToLower(text)); m != nil {
		n, _ := strconv.Atoi(m[1]) // the pattern matches only a few digits
		unit := map[byte]time.Duration{'s': time.Second, 'm': time.Minute, 'h': time.Hour, 'd': 24 * time.Hour}[m[2][0]]
		if rule := everyRule(time.Duration(n) * unit); valid(rule) {
			return fmt.Errorf("has an interval in another form: write %q", rule)
		}
	}
	if joined := spacedSign.ReplaceAllString(text, "$1"); joined != text && valid(joined) {
		return fmt.Errorf("has a space inside a field, so it would have one more field: write %q", joined)
	}
	if bare := strings.Trim(text, `"'`); valid(bare) {
		return fmt.Errorf("contains quotes: write %s", bare)
	}
	if len(fields) == 7 && (fields[6] == "*" || years.MatchString(fields[6])) && !spaceInList.MatchString(text) {
		return withoutYear("has the form of Quartz, with the year as its seventh field", fields)
	}
	if _, wrong := calendar(fields); wrong == nil || isAWS(fields) {
		return err
	}
	for _, n := range []int{5, 6, 1} {
		if len(fields) > n && valid(fields[:n]...) && valid(fields[n:]...) {
			return fmt.Errorf("has two rules: declare one schedule with %q, and one with %q", strings.Join(fields[:n], " "), strings.Join(fields[n:], " "))
		}
	}
	for _, n := range []int{6, 5, 2, 1} {
		if len(fields) > n && valid(fields[:n]...) && !mayBeField(fields[n]) {
			return fmt.Errorf("is followed by a command or a comment: write %q", strings.Join(fields[:n], " "))
		}
	}
	return err
}

// mayBeField reports whether word may be meant as a field. A rule without it would then have other times.
func mayBeField(word string) bool {
	return strings.ContainsAny(word[:1], "0123456789*?") || weekdayWord.MatchString(word)
}
