package bustest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/internal/consume"
)

// unhandled is an event that was not handled, or a delivery of it that was skipped, with the
// reason.
type unhandled struct {
	Entry

	reason string
}

// whyPatience is the timeout for the queries that find a failure's reasons. The test may keep the
// database's only connection.
const whyPatience = 5 * time.Second

// unhandledEvents returns what was not handled, in the order in which it happened.
func (k *Kit) unhandledEvents() []unhandled {
	ctx, cancel := context.WithTimeout(context.Background(), whyPatience)
	defer cancel()
	dead, _ := k.seen.deadLetters(ctx, k.in) // without them, the reasons come from the journal alone
	recorded, _ := k.databases.recorded(ctx)

	j := &k.seen
	j.mu.Lock()
	defer j.mu.Unlock()
	known := make(map[place]bool) // an event and a group that has handled it, or for which a reason is found
	for _, e := range j.handled {
		known[e.place()] = true
	}
	var all []unhandled
	add := func(e Entry, reason string) {
		all = append(all, unhandled{e, reason})
		known[e.place()] = true
	}
	for _, e := range j.skipped {
		add(e, whySkipped(e.Outcome))
	}
	for _, e := range dead {
		if !known[e.place()] {
			add(e, fmt.Sprintf("became a dead letter after %d attempts: %v", e.Attempt, e.Err))
		}
	}
	for _, e := range slices.Backward(j.failed) { // the last attempt first
		if !known[e.place()] {
			add(e, fmt.Sprintf("attempt %d failed: %v", e.Attempt, e.Err))
		}
	}
	published := make(map[place]bool)
	for _, e := range j.sent {
		if e.isDeadLetter() || published[e.place()] {
			continue
		}
		published[e.place()] = true
		for _, group := range j.groups[e.Topic] {
			if e.Group = group; !known[e.place()] {
				add(e, j.whyNotCalled(e))
			}
		}
		if len(j.groups[e.Topic]) == 0 {
			add(e, "published, but no handler is registered for its topic")
		}
	}
	for _, e := range recorded {
		if !published[e.place()] {
			add(e, "recorded, but not yet published by a relay")
		}
	}
	slices.SortStableFunc(all, func(a, b unhandled) int { return a.At.Compare(b.At) })
	return all
}

// place identifies an event by its id alone, because sometimes only a message's decoder knows its
// key.
func (e Entry) place() place { return place{topic: e.Topic, group: e.Group, id: e.ID} }

func whySkipped(became string) string {
	switch became {
	case consume.Duplicate:
		return "skipped as a duplicate: the group has already handled its ID"
	case consume.Stale:
		return "skipped as stale: the group has handled a later version of its key"
	case consume.Held:
		return "held behind a dead letter with the same key, or behind an event that is being retried"
	}
	return "a middleware acknowledged it without calling the handler"
}

// whyNotCalled explains why a published event has no recorded attempt. The caller holds the
// journal's lock.
func (j *journal) whyNotCalled(e Entry) string {
	at := func(p place) bool { return p.topic == e.Topic && p.group == e.Group && p.id == e.ID }
	for p := range j.hands {
		if at(p) {
			return "its handler has not returned"
		}
	}
	if slices.ContainsFunc(j.acked, at) {
		return "acknowledged without an attempt: the subscription ignores its type"
	}
	return "published, but not yet delivered"
}

// why returns a line for each selected event that was not handled, with the reason. If all were
// handled, it returns an empty string.
func (e Events) why() string {
	if e.unhandled == nil {
		return ""
	}
	var lines []string
	for _, u := range e.unhandled() {
		otherGroup := e.group != "" && u.Group != "" && u.Group != e.group
		if otherGroup || slices.ContainsFunc(e.filters, func(fits func(Entry) bool) bool { return !fits(u.Entry) }) {
			continue
		}
		u.Attempt, u.Err, u.Outcome = 0, nil, "" // the reason contains them
		lines = append(lines, fmt.Sprintf("    %s: %s", u.Entry, u.reason))
	}
	if len(lines) == 0 {
		return ""
	}
	if n := len(lines) - longest; n > 0 {
		lines = append(lines[:longest], fmt.Sprintf("    and %d more", n))
	}
	return "\n  not handled:\n" + strings.Join(lines, "\n")
}
