package model

import (
	"fmt"
	"slices"
)

// timer is a scheduled event that no transaction has cancelled so far.
type timer struct {
	Event

	write *Write
	// unsure is true if the event may be gone without a cancel, because it is erased or another event has its id.
	unsure bool
}

// schedules checks promise 1 up to the broker: a scheduled event is sent at its time, is cancelled,
// or leaves a record. The history does not say when the relay took an event. But it says what became
// of the event, and from that follows what each cancel must have found.
func (c *checker) schedules() {
	var timers []timer
	used := map[string]bool{}
	for i := range c.Writes {
		w := &c.Writes[i]
		if w.CancelKey || w.CancelID != "" {
			timers = c.cancel(timers, w)
		}
		for _, e := range w.Events {
			if e.Due != 0 {
				duplicate := used[e.ID] && e.Due <= w.End // like an event that is not scheduled
				timers = c.schedule(timers, timer{e, w, duplicate || slices.Contains(c.End.Refused, e.ID) || unhandledIn(c.erasuresOf(e.ID))})
			}
			used[e.ID] = used[e.ID] || c.sent[e.Name] != nil
		}
	}
	for _, t := range timers {
		if c.gone(t) && !t.unsure {
			c.blameWrite(t.write, "scheduled event lost", t.Name)
		}
	}
}

func (c *checker) cancel(timers []timer, w *Write) (left []timer) {
	least, most := 0, 0
	for _, t := range timers {
		switch {
		case t.write.Topic != w.Topic || t.write.Key != w.Key || !w.CancelKey && t.ID != w.CancelID:
			left = append(left, t)
		case c.gone(t) && t.unsure:
			most++
		case c.gone(t):
			least, most = least+1, most+1
		case t.Due > w.End:
			c.blameWrite(w, "cancel missed an event", t.Name)
		}
	}
	if w.Cancelled < least || w.Cancelled > most {
		c.blameWrite(w, "cancel reported a wrong number", fmt.Sprintf("%d instead of %d", w.Cancelled, least))
	}
	return left
}

func (c *checker) schedule(timers []timer, t timer) []timer {
	if sent := c.sent[t.Name]; sent != nil && sent[0] < t.Due {
		c.blameWrite(t.write, "sent before its time", t.Name)
	}
	for _, first := range timers {
		sent := c.sent[first.Name]
		switch {
		case first.ID != t.ID, sent != nil && sent[0] < t.write.Begin:
		case first.Due <= t.write.End, first.unsure:
			t.unsure = true // first may still have been scheduled
		case c.gone(t): // an event that is scheduled keeps its time and content
			return timers
		default:
			c.blameWrite(t.write, "scheduled event replaced", first.Name+" by "+t.Name)
		}
	}
	return append(timers, t)
}

// gone reports whether there is no trace of the event.
func (c *checker) gone(t timer) bool {
	return c.sent[t.Name] == nil && !slices.Contains(c.End.Scheduled, t.Name)
}

func (c *checker) blameWrite(w *Write, rule, detail string) {
	detail = fmt.Sprintf("%s, in the write to %s/%s at %s", detail, w.Topic, w.Key, seconds(w.Begin))
	c.found = append(c.found, Violation{Promise: OneState, Rule: rule, Key: w.Key, Detail: detail})
}
