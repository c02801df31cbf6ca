package status

import "github.com/seambus/seambus/internal/observe/metrics"

// Figures returns r as metrics show it. It returns nil if r is nil.
func (r *Report) Figures() *metrics.Status {
	if r == nil {
		return nil
	}
	s := &metrics.Status{Level: int(r.Level), Groups: make(map[metrics.Place]metrics.GroupState), Problems: make(map[metrics.Problem]bool)}
	s.Failing = make(map[metrics.Problem]metrics.Failing)
	for _, g := range r.Groups {
		g.addFailing(s.Failing)
		s.Groups[metrics.Place(g.Place)] = metrics.GroupState{Lag: g.Lag, Oldest: g.Oldest, Members: g.Members}
	}
	for _, p := range r.Problems {
		s.Problems[metrics.Problem{Place: metrics.Place(p.Place), Kind: p.Kind}] = true
	}
	return s
}

// addFailing adds only failures that are a problem, so that an alert needs no threshold of its own.
func (g *Group) addFailing(to map[metrics.Problem]metrics.Failing) {
	for _, p := range g.Problems {
		at, level := metrics.Problem{Place: metrics.Place(g.Place), Kind: p.Kind}, p.Level.String()
		switch {
		case p.Kind == "failing" && g.Trouble != nil:
			to[at] = metrics.Failing{Events: g.Trouble.Events, Since: g.Trouble.Since, Level: level, Error: g.Trouble.Title}
		case p.Kind == "failing":
			to[at] = metrics.Failing{Events: g.Failing.Events, Since: g.Failing.Since, Level: level, Error: g.Failing.Causes[0].Title}
		case p.Kind == "dead" && g.Parked.OfCause > 0:
			to[at] = metrics.Failing{Events: g.Inbox.Dead, Since: g.Parked.CauseSince, Level: level, Error: g.Parked.Cause}
		}
	}
}
