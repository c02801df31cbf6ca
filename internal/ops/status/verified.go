package status

import (
	"slices"

	"github.com/seambus/seambus/verify"
)

// WithComparison returns a copy of r with what package verify has found. v is nil before its first result.
func (r *Report) WithComparison(v *verify.Report) *Report {
	with := &Report{Verdict: Verdict{r.Level, slices.Clone(r.Problems)}, Outboxes: r.Outboxes, NotCompared: r.NotCompared, unread: r.unread}
	for _, g := range r.Groups {
		g := *g
		g.Problems = slices.Clone(g.Problems)
		with.Groups = append(with.Groups, &g)
	}
	with.addComparison(v)
	return with
}

func (r *Report) addComparison(v *verify.Report) {
	if v == nil || v.Status == verify.Unknown {
		r.Add(Problem{Place{}, Unknown, "unverified", "The comparison cannot tell whether all events have arrived."})
		return
	}
	for i := range v.Groups {
		found := &v.Groups[i]
		if found.Status != verify.Missing {
			continue
		}
		p := Problem{Place{Service: found.Service, Topic: found.Topic, Group: found.Group}, Critical, "missing", "Events are missing from the group or its producer."}
		r.Add(p)
		for _, g := range r.Groups {
			if g.Topic == p.Topic && g.Group == p.Group {
				g.Add(p)
			}
		}
	}
	slices.SortStableFunc(r.Groups, func(a, b *Group) int { return int(b.Level - a.Level) })
}
