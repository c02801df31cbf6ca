package status

import (
	"fmt"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/consume"
)

// Only a process knows whether a call runs, and whether it has overrun its timeout. This file judges what
// the processes report about that.

// silentLimit is how much longer than the timeout events may wait while no process tells why. A process
// cannot tell it if it is frozen, or if its handler holds the only lock of SQLite.
const silentLimit = 50 * time.Second

// work is the sum of the slow calls of a group's processes.
type work struct {
	// events have a call that is within its timeout. The first of these calls began at since.
	events int
	since  time.Time
	// unlimited is true if such a call has no timeout.
	unlimited bool

	// overdue counts the calls of handlers that have overrun their timeout. The last one began at newest.
	overdue int
	newest  time.Time
	hung    located // the oldest of them
	// places is how many calls the processes can make at once.
	places int

	watchers int     // processes with an overdue watcher
	watcher  located // the oldest of them
}

// located is a call, and the process in which it runs.
type located struct {
	consume.RunningCall

	host string
}

func (c *located) String() string {
	text := "since " + c.Since.UTC().Format(time.RFC3339) + " in " + c.host
	if c.Event.ID == "" {
		return text
	}
	return fmt.Sprintf("%s, on event %s with key %q", text, c.Event.ID, c.Event.Key)
}

func workOf(members []consume.Member) (w work) {
	for i := range members {
		m := &members[i]
		w.events, w.places = w.events+m.Calls.Events, w.places+m.Concurrency
		w.unlimited = w.unlimited || m.Calls.Events > 0 && m.Timeout == 0
		overdue := m.Calls.Overdue
		for _, c := range m.Calls.Oldest {
			switch {
			case c.Overdue && c.Watcher:
				if w.watchers++; w.watchers == 1 || c.Since.Before(w.watcher.Since) {
					w.watcher = located{c, m.Host}
				}
				overdue--
			case c.Overdue && (w.hung.Since.IsZero() || c.Since.Before(w.hung.Since)):
				w.hung = located{c, m.Host}
			case !c.Overdue && !c.Watcher && (w.since.IsZero() || c.Since.Before(w.since)):
				w.since = c.Since
			}
		}
		if w.overdue += overdue; overdue > 0 && m.Calls.Newest.After(w.newest) {
			w.newest = m.Calls.Newest
		}
	}
	return w
}

// judgeOverdue adds a problem for calls that do not return. handled is when the group last handled an event.
func (g *Group) judgeOverdue(handled time.Time) {
	w := &g.work
	switch {
	case w.watchers == 1:
		g.note(Critical, "stalled", fmt.Sprintf("A watcher has not returned %v, so its process receives no further events. Restart the process, and fix the watcher.", &w.watcher))
	case w.watchers > 1:
		g.note(Critical, "stalled", fmt.Sprintf("In %d processes a watcher has not returned, the oldest %v. They receive no further events. Restart them, and fix the watcher.", w.watchers, &w.watcher))
	}
	if w.overdue == 0 {
		return
	}
	text := fmt.Sprintf("%d handler calls are still running after their timeout, the oldest %v.", w.overdue, &w.hung)
	if w.overdue == 1 {
		text = fmt.Sprintf("1 handler call is still running after its timeout, %v.", &w.hung)
	}
	text += " The handler must return when its context is canceled. Fix it or roll back the release, and restart the process."
	// Calls that began together with the newest hanging one may have ended a moment later.
	handlesNothing := handled.Before(w.newest.Add(failingFor))
	// A single event says nothing about its group. Once several hang, the calls that have just begun are no hope.
	ofGroup := w.overdue >= severalEvents || w.events == 0 && (w.overdue > 1 || w.overdue >= w.places && g.Lag > 1)
	if handlesNothing && ofGroup {
		g.note(Critical, "stalled", "The group's handlers hang, so no events are being handled. "+text)
	} else {
		g.note(Warning, "hung", text)
	}
}

// judgeLongCalls is for a group whose events have waited for groupLimit, while calls run within their timeout.
func (g *Group) judgeLongCalls(now time.Time) {
	w := &g.work
	switch {
	case w.unlimited:
		g.note(Unknown, "unknown", "Events have waited for more than 3 minutes for a handler that has no timeout, so it is unknown whether it hangs. Set a timeout.")
	case g.Lag > int64(w.events) || g.waited > now.Sub(w.since)+groupLimit:
		g.note(Warning, "behind", "The group's handlers are within their timeout, but events have waited for more than 3 minutes.")
	}
}

// judgeSilence adds a warning if events wait longer than any call may take, and nothing explains this.
func (g *Group) judgeSilence(handled, now time.Time) {
	if len(g.Processes) == 0 || g.Level != Fine || g.work.events > 0 {
		return
	}
	var limit time.Duration
	for i := range g.Processes {
		limit = max(limit, g.Processes[i].Timeout+silentLimit)
	}
	waitsOnPurpose := slices.ContainsFunc(g.Processes, func(m consume.Member) bool { return m.RateLimit > 0 })
	if g.waited > limit && now.Sub(handled) > limit && !waitsOnPurpose {
		g.note(Warning, "behind", "Events have waited for longer than the handler timeout, and none was handled. Check the service's /readyz and logs.")
	}
}
