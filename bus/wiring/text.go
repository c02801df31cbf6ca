package wiring

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// String returns the description as text, with one or two lines per component.
func (b Bus) String() string {
	var t strings.Builder
	line := func(indent int, what, name string, more ...string) {
		fmt.Fprintf(&t, "%s%s %s", strings.Repeat("  ", indent), what, name)
		for _, m := range more {
			if m != "" {
				t.WriteString(", " + m)
			}
		}
		t.WriteByte('\n')
	}
	if b.Service != "" {
		line(0, "service", b.Service)
	}
	b.transportLines(line)
	for _, d := range b.Databases {
		line(0, "database", d.Name+" "+d.URL)
	}
	for _, o := range b.Outboxes {
		relay := "relayed here"
		if !o.Relayed {
			relay = "relayed elsewhere"
		}
		line(0, "outbox", o.Name, in(o.Database), relay)
		line(1, "tables", strings.Join(o.Tables, " "))
	}
	if b.Inbox != nil {
		line(0, "inbox", cmp.Or(in(b.Inbox.Database), "in a database that the program opens"))
		line(1, "tables", strings.Join(b.Inbox.Tables, " "))
	}
	for _, s := range b.Subscriptions {
		line(0, "subscription", s.Topic+"/"+s.Group, queue(s.Queue))
		if s.HandlesAny {
			s.Handled = append(slices.Clip(s.Handled), "(any type)")
		}
		switch {
		case len(s.Handled)+len(s.Ignored) == 0:
			line(1, "handlers", "are known only to the program")
			line(1, "settings", "that are not in the file may have other values in the program")
		case len(s.Ignored) == 0:
			line(1, "handles", strings.Join(s.Handled, " "))
		default:
			line(1, "handles", strings.Join(s.Handled, " "), "ignores "+strings.Join(s.Ignored, " "))
		}
		line(1, "middleware", strings.Join(s.Middleware, " > "))
		line(1, "runs", fmt.Sprintf("%d at once, %s each, %d attempts, up to %s apart", s.Concurrency, s.Timeout, s.Attempts, s.LongestDelay))
		if s.RateLimit > 0 {
			line(1, "rate limit", fmt.Sprintf("%v events per second for the group", s.RateLimit))
		}
		line(1, "dead letters", "go to "+s.DeadLetters, map[string]string{"hold": "later events of the key wait", "pass": "later events of the key are handled"}[s.OnDead])
	}
	return t.String()
}

func (b Bus) transportLines(line func(indent int, what, name string, more ...string)) {
	if b.Log == nil || b.Transport != "sql" {
		line(0, "transport", b.Transport)
	}
	if b.Log != nil {
		line(0, "transport", "sql", in(b.Log.Database))
		line(1, "tables", strings.Join(b.Log.Tables, " "))
	}
	for _, topic := range slices.Sorted(maps.Keys(b.Topics)) {
		line(0, "topic", topic, "on "+strings.Join(b.Topics[topic], ", moves to "))
	}
}

// transports returns the names of all transports, the default first.
func (b Bus) transports() string {
	others := slices.Concat(slices.Collect(maps.Values(b.Topics))...)
	slices.Sort(others)
	others = slices.DeleteFunc(slices.Compact(others), func(name string) bool { return name == b.Transport })
	return strings.Join(append([]string{b.Transport}, others...), ", ")
}

func in(database string) string {
	if database == "" {
		return ""
	}
	return "in database " + database
}

func queue(name string) string {
	if name == "" {
		return ""
	}
	return "by " + name
}
