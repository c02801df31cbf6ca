package bustest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
)

// Entry is one thing that happened to an event.
type Entry struct {
	// Topic, Type, Key and ID identify the event.
	Topic, Type, Key, ID string
	// Group is the group that handled the event. It is empty for recorded and published events.
	Group string
	// Attempt is the attempt number, starting at 1, or the total number of attempts for a dead
	// letter. It is 0 if no handler was called.
	Attempt int
	// Err is the error of the attempt, or the reason why the event became a dead letter.
	Err error
	// Outcome says why an event was skipped: "duplicate", "stale", "held" behind a dead letter of
	// its key, or "skipped" by a middleware. It is empty for other entries.
	Outcome string
	// At is when it happened. For a recorded event it is the time of recording.
	At time.Time
	// Data is the payload.
	Data []byte

	metadata message.Metadata
	origin   int // number of the watched outbox in which it was recorded, from 1
}

func (e Entry) String() string {
	b := new(strings.Builder)
	fmt.Fprintf(b, "%s %s", e.Topic, e.Type)
	for _, f := range []struct{ name, value string }{{"key", e.Key}, {"group", e.Group}, {"id", e.ID}} {
		if f.value != "" {
			fmt.Fprintf(b, " %s=%s", f.name, f.value)
		}
	}
	if e.Attempt > 0 {
		fmt.Fprintf(b, " attempt=%d", e.Attempt)
	}
	if e.Err != nil {
		fmt.Fprintf(b, " error=%q", e.Err)
	}
	if e.Outcome != "" {
		fmt.Fprintf(b, " outcome=%s", e.Outcome)
	}
	return b.String()
}

// Events is an ordered snapshot of what happened to events. Filter it with Type, Key, Topic and
// Group, and assert on it with Want and WantIDs, which print the whole list on failure. If handled
// events are missing, they also explain why: the last attempt's error, the dead letter's reason, or
// the fact that the event was skipped.
type Events struct {
	tb   testing.TB
	what string
	all  []Entry // all entries, before any selection
	list []Entry

	unhandled func() []unhandled // nil except for the list of handled events
	filters   []func(Entry) bool // the selections, except for the group
	group     string             // the selected group
}

// Type selects the events with this wire name.
func (e Events) Type(name string) Events {
	return e.choose("of type "+name, func(x Entry) bool { return x.Type == name })
}

// Key selects the events with this partition key.
func (e Events) Key(key string) Events {
	return e.choose("with key "+key, func(x Entry) bool { return x.Key == key })
}

// Topic selects the events of this topic.
func (e Events) Topic(name string) Events {
	return e.choose("on topic "+name, func(x Entry) bool { return x.Topic == name })
}

// Header selects the events whose header has this value. An empty value selects those without the header.
func (e Events) Header(name, value string) Events {
	return e.choose(fmt.Sprintf("with the header %s=%q", name, value), func(x Entry) bool { return x.metadata[name] == value })
}

// Group selects the entries of this group.
func (e Events) Group(name string) Events {
	chosen := e.choose("by group "+name, func(x Entry) bool { return x.Group == name })
	chosen.filters, chosen.group = e.filters, name
	return chosen
}

func (e Events) choose(how string, fits func(Entry) bool) Events {
	e.list = slices.DeleteFunc(slices.Clone(e.list), func(x Entry) bool { return !fits(x) })
	e.what, e.filters = e.what+" "+how, append(slices.Clip(e.filters), fits)
	return e
}

// All returns the entries.
func (e Events) All() []Entry { return slices.Clone(e.list) }

// Len returns the number of entries.
func (e Events) Len() int { return len(e.list) }

// IDs returns the events' IDs.
func (e Events) IDs() []string {
	ids := make([]string, len(e.list))
	for i, x := range e.list {
		ids[i] = x.ID
	}
	return ids
}

// Want marks the test as failed, without stopping it, unless the list has n entries. It returns the
// list.
func (e Events) Want(n int) Events {
	e.tb.Helper()
	if len(e.list) != n {
		why := ""
		if len(e.list) < n {
			why = e.why()
		}
		e.tb.Errorf("%s: %d, want %d\n%s%s", e.what, len(e.list), n, e.happened(), why)
	}
	return e
}

// WantIDs marks the test as failed, without stopping it, unless the list has exactly these IDs in
// this order. It returns the list.
func (e Events) WantIDs(ids ...string) Events {
	e.tb.Helper()
	if got := e.IDs(); !slices.Equal(got, ids) {
		e.tb.Errorf("%s: ids %v, want %v\n%s%s", e.what, got, ids, e.happened(), e.why())
	}
	return e
}

// String returns the entries, one per line.
func (e Events) String() string { return lines(e.list) }

// longest is how many entries a failure shows.
const longest = 20

func (e Events) happened() string {
	kind, _, _ := strings.Cut(e.what, " ")
	if len(e.all) == 0 {
		return "  nothing was " + kind
	}
	text := fmt.Sprintf("  %s in all:\n", kind)
	if n := len(e.all) - longest; n > 0 {
		return text + lines(e.all[:longest]) + fmt.Sprintf("    and %d more", n)
	}
	return text + strings.TrimSuffix(lines(e.all), "\n")
}

func lines(list []Entry) string {
	b := new(strings.Builder)
	for _, x := range list {
		fmt.Fprintf(b, "    %s\n", x)
	}
	return b.String()
}
