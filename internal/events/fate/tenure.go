package fate

import (
	"slices"
	"time"
)

// Tenure is a period in which a group ran on one inbox. It begins with the group's first start there, or
// with its first start after a retirement.
type Tenure struct {
	Began time.Time
	// Retired is when the service recorded that it had retired the group. It is zero until then.
	Retired time.Time
	// Reached is the time up to which the group had finished the broker's events when it was retired. It is
	// zero if that is unknown.
	Reached time.Time
}

// Gap is a period whose events may have been handled in an inbox that the caller has not read. To is zero
// if the gap has not ended.
type Gap struct{ From, To time.Time }

// Gaps are the gaps of a group.
type Gaps []Gap

// Contain reports whether t is in one of the gaps.
func (all Gaps) Contain(t time.Time) bool {
	return slices.ContainsFunc(all, func(g Gap) bool { return t.After(g.From) && (g.To.IsZero() || t.Before(g.To)) })
}

// GapsOf returns the periods between a retirement of a group and its next start in any of these inboxes.
// own are the tenures of the inbox whose events are judged, in order.
func GapsOf(own []Tenure, others ...[]Tenure) (gaps Gaps) {
	type entry struct {
		Tenure

		inbox int
	}
	var all []entry
	for inbox, tenures := range append([][]Tenure{own}, others...) {
		for _, t := range tenures {
			all = append(all, entry{t, inbox})
		}
	}
	slices.SortStableFunc(all, func(a, b entry) int { return a.Began.Compare(b.Began) })
	running := false
	for i, t := range all {
		// Another inbox cannot explain the events of a tenure that has not ended.
		if running = running || t.inbox == 0 && t.Retired.IsZero(); running || t.Retired.IsZero() {
			continue
		}
		gap := Gap{From: t.Reached}
		if gap.From.IsZero() {
			gap.From = t.Began
		}
		if i+1 < len(all) {
			next := all[i+1]
			if gap.To = next.Began; next.inbox != t.inbox { // that inbox has taken over the backlog
				gap.From = t.Retired
			}
		}
		gaps = append(gaps, gap)
	}
	return gaps
}
