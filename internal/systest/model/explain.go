package model

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Explain returns the facts about the key and the group of v in the order of time, one in each line.
func Explain(h *History, v Violation) string {
	x := explanation{Violation: v, events: map[string]bool{}}
	for i := range h.Writes {
		x.write(&h.Writes[i])
	}
	for _, twin := range h.Twins {
		x.events[twin.ID] = x.Key == ""
	}
	for _, s := range h.Sends {
		x.addf(x.events[s.Name], s.At, "broker accepts %s", s.Name)
	}
	for _, e := range h.PastEvents {
		x.addf(x.about(e.Group, e.ID), e.At, "the backfill of %s reads %s", e.Group, e.ID)
	}
	for _, c := range h.Calls {
		x.addf(x.about(c.Group, c.ID), c.Begin, "%s has %s until %s (attempt %d, batch %t): %s",
			cmp.Or(c.Process, c.Group), c.ID, seconds(c.End), c.Attempt, c.Batch, c.Result)
	}
	for i := range h.Tries {
		t := &h.Tries[i]
		for _, s := range t.Steps {
			about := x.about(t.Group, t.ID)
			x.addf(about && s.first(), s.Begin, "%s: first step of %s: %s", t.Process, t.ID, s.Result)
			x.addf(about && !s.first(), s.Begin, "%s: second step of %s with the result from %s: %s", t.Process, t.ID, seconds(s.Input), s.Result)
		}
		matters := t.Steps != nil || t.Result != Fine // an unreadable event fails without a step
		x.addf(x.about(t.Group, t.ID) && matters, t.At, "%s ends the attempt of %s from %s: %s", t.Process, t.ID, seconds(t.Begin), t.Result)
	}
	x.exits(h.Exits)
	x.watchers(&h.Watching)
	for _, e := range h.End.Effects {
		x.addf(x.about(e.Group, e.ID), e.At, "%s APPLIES %s", e.Group, e.ID)
	}
	for _, o := range h.Orders {
		x.addf(x.about(o.Group, o.ID), o.Begin, "operator until %s: %s %s in %s", seconds(o.End), o.Action, o.ID, o.Group)
	}
	for i := range h.Erasures {
		e := &h.Erasures[i]
		x.addf(e.Key == "" || x.Key == "" || e.Key == x.Key, e.Begin, "operator until %s: erases %v, keeps %v", seconds(e.End), e.Erased, e.Kept)
	}
	x.comparisons(h.Comparisons)
	x.repairs(h)
	for _, r := range h.Restores {
		x.addf(true, r.Backup, "backup")
	}
	for _, try := range h.SecondTries {
		x.addf(true, try.At, "the change of broker begins again")
	}
	for _, d := range h.Disturbances {
		x.addf(true, d.At, "! %s", d.What)
	}
	for _, s := range h.Shutdowns {
		x.addf(true, s.Begin, "%s shuts down until %s", s.Process, seconds(s.End))
	}
	slices.SortStableFunc(x.lines, func(a, b line) int { return cmp.Compare(a.at, b.at) })
	var b strings.Builder
	for _, l := range x.lines {
		fmt.Fprintf(&b, "%9s %s\n", seconds(l.at), l.text)
	}
	for _, r := range h.End.Records {
		if x.about(r.Group, r.ID) && r.Status != Noted {
			fmt.Fprintf(&b, "%9s %s is %s in %s\n", "end", r.ID, r.Status, r.Group)
		}
	}
	return b.String()
}

type explanation struct {
	Violation

	events map[string]bool // names and ids of the key's events
	lines  []line
}

type line struct {
	at   Time
	text string
}

func (x *explanation) about(group, id string) bool {
	id, _, _ = strings.Cut(id, "#") // the second letter of twins
	return x.events[id] && (x.Group == "" || x.Group == group)
}

func (x *explanation) addf(matters bool, at Time, format string, args ...any) {
	if matters {
		x.lines = append(x.lines, line{at, fmt.Sprintf(format, args...)})
	}
}

func (x *explanation) write(w *Write) {
	if x.Key != w.Key && x.Key+x.Group != "" {
		return
	}
	who := fmt.Sprintf("producer of %s/%s until %s", w.Topic, w.Key, seconds(w.End))
	x.addf(w.CancelKey || w.CancelID != "", w.Begin, "%s: cancel %s, found %d", who, cmp.Or(w.CancelID, "the key"), w.Cancelled)
	for _, e := range w.Events {
		x.events[e.Name], x.events[e.ID] = true, true
		x.addf(e.Due == 0, w.Begin, "%s: record %s, version %d", who, e.Name, e.Version)
		x.addf(e.Due != 0, w.Begin, "%s: schedule %s as %s, version %d, for %s", who, e.Name, e.ID, e.Version, seconds(e.Due))
	}
}

func (x *explanation) watchers(h *Watching) {
	for _, w := range h.Watchers {
		if x.Group != "" && x.Group != w.Copier {
			continue
		}
		x.addf(true, w.Ready, "%s is ready to watch", w.Process)
		for _, s := range h.Sights {
			x.addf(s.Process == w.Process && x.events[s.Name], s.At, "%s watches %s", s.Process, s.Name)
		}
		for _, m := range h.Misses {
			x.addf(m.Process == w.Process, m.At, "%s is told that it may have missed events of %s", m.Process, m.Topic)
		}
	}
}

func seconds(t Time) string { return fmt.Sprintf("%.3fs", t.Seconds()) }

// comparisons adds those that concern a missing event.
func (x *explanation) comparisons(all []Comparison) {
	for i := range all {
		v := &all[i]
		for j := range v.Rows {
			r := &v.Rows[j]
			lacks := slices.Concat(r.Missing, r.Lacks.all())
			x.addf(slices.ContainsFunc(lacks, func(id string) bool { return x.about(r.Group, id) }), v.Begin,
				"verify until %s: %s of %s misses %v, and really lacks %+v", seconds(v.End), r.Group, r.Topic, r.Missing, r.Lacks)
		}
	}
}

func (x *explanation) repairs(h *History) {
	for _, r := range h.Repaired {
		x.addf(x.about(r.Group, r.ID), r.Begin, "a repair gives %s to %s, number %d", r.ID, r.Group, h.End.Numbers[r.ID])
	}
}

func (x *explanation) exits(all []Exit) {
	for _, e := range all {
		x.addf(x.about(e.Group, e.ID), e.At, "%s is %s in %s", e.ID, e.Status, e.Group)
	}
}
