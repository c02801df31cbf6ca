package status

import "slices"

// linesOf returns the groups to show. A group stays on the transport sql after its topic has moved, and
// a service without an entry for the topic still finds it there. Such a leftover gets no line; it is a
// problem of the group's own service.
func linesOf(all []*Group) []*Group {
	var left, rest []*Group
	for _, g := range all {
		if slices.ContainsFunc(all, g.leftBy) {
			left = append(left, g)
		} else {
			rest = append(rest, g)
		}
	}
	lines := withoutRepeats(rest)
	for _, g := range left {
		if i := slices.IndexFunc(lines, g.leftBy); i >= 0 {
			lines[i].noteLeftover(g.Lag)
		} else {
			lines = append(lines, g)
		}
	}
	return lines
}

func (g *Group) noteLeftover(lag int64) {
	p := Problem{g.Place, Warning, "leftover", "The group uses another broker, but still exists on the sql transport. Remove it there with seambus log remove."}
	if lag != 0 {
		p = Problem{g.Place, Unknown, "unknown", "The group uses another broker, but events are still waiting for it on the sql transport. They may be " +
			"duplicates. Check with seambus swap status and seambus verify, and then see seambus log remove."}
	}
	if !slices.Contains(g.Problems, p) {
		g.Add(p)
	}
}

// owned reports whether the service's configuration or inbox names the group, and not only its broker.
func (g *Group) owned() bool { return g.declared || g.Inbox != nil }

// leftBy reports whether g is a stopped group on a transport that owner does not use for the topic. It
// is false if g's service may still publish there, because the group would not get these events.
func (g *Group) leftBy(owner *Group) bool {
	here, there := g.seenBy, owner.seenBy
	if g.owned() || g.Members != 0 || !owner.owned() || g.Topic != owner.Topic || g.Group != owner.Group ||
		here.Transports == nil || there.Transports == nil {
		return false
	}
	publishes := func(o OutboxFacts) bool { return o.Err != nil || slices.Contains(o.Topics, g.Topic) }
	shared := func(name string) bool { return slices.Contains(there.Transports(g.Topic), name) }
	return !slices.ContainsFunc(here.Outboxes, publishes) && !slices.ContainsFunc(here.Transports(g.Topic), shared)
}
