package model

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// This file has the rules for handlers with two steps. The first step calls another system, and the second
// one gets its result in the transaction. For all other rules, both steps together are one [Call].
// If events share the transaction of their second steps, each step is a Call, and an attempt may have
// several second steps.

// Step is a call of one of the two steps.
type Step struct {
	Begin, End Time
	// Input is zero in a first step. In a second step it is the Begin of the first step whose result it got,
	// or [NoInput].
	Input          Time
	IdempotencyKey string
	// Result is Fine if the step has returned nil. It is Interrupted if a statement of the step has failed.
	Result Result
	// TimedOut is true if the step has returned the error of its timeout.
	TimedOut bool
	// Revoked is true if the transport or a stop has ended the step's context.
	Revoked bool
}

// NoInput is the Input of a second step that got an empty result.
const NoInput Time = -1

func (s Step) first() bool      { return s.Input == 0 }
func (s Step) gaveResult() bool { return s.first() && s.Result == Fine }

// rejects reports whether s is a second step with an error of its own.
func (s Step) rejects() bool { return !s.first() && s.Result != Fine && s.Result != Interrupted }

func (c *checker) steps() {
	for _, s := range c.stories {
		c.idempotencyKeys(s)
		for i := range s.tries {
			t := &s.tries[i]
			for _, step := range t.Steps {
				if rule := c.judgeStep(s, t, step); rule != "" {
					c.blame(s, OneState, rule, "at ", seconds(step.Begin))
				}
			}
		}
	}
}

// idempotencyKeys checks that all steps of an event have the same idempotency key, with one required change:
// after the redrive of a dead letter with a derived ID, that ID replaces the shared one in the key. An attempt
// that began before the redrive keeps the original key.
func (c *checker) idempotencyKeys(s *story) {
	original := ""
	for i := range s.tries {
		t := &s.tries[i]
		derived := c.derivedID(s, t.Begin)
		for _, step := range t.Steps {
			key := step.IdempotencyKey
			if derived != "" {
				if !strings.Contains(key, derived) {
					c.blame(s, OneState, "idempotency key does not contain the derived ID", "at ", seconds(step.Begin))
					continue
				}
				key = strings.Replace(key, derived, s.SharedID, 1)
			}
			if original = cmp.Or(original, key); key == "" || key != original {
				c.blame(s, OneState, "idempotency key is empty or has changed", "at ", seconds(step.Begin))
			}
		}
	}
}

// judgeStep returns the rule, if any, that a step of the attempt t breaks. A first step is judged by what
// was settled before its attempt began. What happens later is a race, in which two attempts may call.
func (c *checker) judgeStep(s *story, t *Try, step Step) string {
	switch {
	case !step.first():
		return s.judgeInput(t, step)
	case step.Revoked && c.Virtual && !c.faultBetween(t.Begin-noticeWithin, step.End):
		return "call interrupted by a move or a stop"
	case step.Revoked && c.onlyCut(s, t.Begin, step.End):
		return "one connection has interrupted a call"
	case c.repeatsDuringCut(s, step):
		return "one connection has repeated a call"
	case c.spareRepeats(s, step):
		return "a change of broker has repeated a call"
	case c.committedBefore(s, t.Begin) && !s.outlived(s.group.KeepsIDs, step.Begin):
		return "call for a handled event"
	case slices.ContainsFunc(t.Steps, func(o Step) bool { return o.gaveResult() && o.Begin < step.Begin }):
		return "call repeated within an attempt" // a shared transaction has failed, but not because of this event
	case s.hasResult(t):
		return "call repeated although only the database failed"
	case s.orderedBetween(0, step.Begin, Apply) || s.lostOrders > 0: // the operator knows that it is overtaken
		return ""
	case c.keyHas(s, func(o *story) bool {
		return (o.Due == 0 && o.outdates(s) || o.contains(s)) && c.committedBefore(o, t.Begin)
	}):
		return "call for a stale event"
	case c.keyHas(s, func(o *story) bool { return c.holds(o, s, t.Begin, step.Begin) }):
		return "call behind a held key"
	}
	return ""
}

// noticeWithin is how long a process may need to notice that it has lost a lease.
const noticeWithin = time.Second

// faultBetween reports whether more than moves and regular stops has happened in a period.
func (c *checker) faultBetween(from, to Time) bool {
	return slices.ContainsFunc(c.Disturbances, func(d Disturbance) bool { return !d.Move && from <= d.At && d.At <= to })
}

// onlyCut reports whether a period lies in a [Cut] of the group, and no other fault has happened since that began.
func (c *checker) onlyCut(s *story, from, to Time) bool {
	return slices.ContainsFunc(c.Cuts, func(cut Cut) bool {
		more := slices.ContainsFunc(c.Disturbances, func(d Disturbance) bool { return !d.Connection && cut.Begin <= d.At && d.At <= to })
		return cut.Group == s.group.Name && cut.Begin <= from && to <= cut.End && !more
	})
}

// repeatsDuringCut reports whether a first step begins while another one of its event runs, although only one
// connection has failed. A message that was sent again may overlap with its event.
func (c *checker) repeatsDuringCut(s *story, step Step) bool {
	return c.copies(s, s.write.Begin, step.Begin) == 1 && c.onlyCut(s, s.write.Begin, step.Begin) && len(s.stepsAround(step)) > 0
}

// stepsAround returns the first steps that run when step begins.
func (s *story) stepsAround(step Step) (all []Step) {
	for i := range s.tries {
		for _, o := range s.tries[i].Steps {
			if o.first() && o.Begin < step.Begin && step.Begin < o.End {
				all = append(all, o)
			}
		}
	}
	return all
}

// judgeInput checks that a second step has the result of a first step of its event and process. If a second
// step has rejected a result, no later attempt gets it. A timeout or an interruption rejects nothing, because
// the database may be its cause.
func (s *story) judgeInput(t *Try, step Step) string {
	made, rejected := false, false
	for i := range s.tries {
		o := &s.tries[i]
		for _, earlier := range o.Steps {
			made = made || earlier.gaveResult() && earlier.Begin == step.Input && o.Process == t.Process && o.Generation == t.Generation
			rejected = rejected || earlier.rejects() && earlier.Input == step.Input && !earlier.TimedOut && !o.Interrupted && o.At < t.Begin
		}
	}
	switch {
	case !made:
		return "second step without a result of its event"
	case rejected:
		return "second step got a rejected result"
	}
	return ""
}

// committedBefore reports whether the effect of s was certainly committed before some time: each attempt
// that may have written it had succeeded by then.
func (c *checker) committedBefore(s *story, at Time) bool {
	if !s.applied() {
		return false
	}
	written := c.End.Effects[s.effects[0]].At
	writers := slices.DeleteFunc(slices.Clone(s.tries), func(t Try) bool { return written < t.Begin || t.At < written })
	return len(writers) > 0 && !slices.ContainsFunc(writers, func(t Try) bool { return t.Result != Fine || t.At > at })
}

// hasResult reports whether the process of t must still have the result of a first step when t begins. It
// may forget a result when an attempt succeeds, when a second step rejects the result, or when the event
// becomes a dead letter. Two attempts of a process that overlap cannot share one.
func (s *story) hasResult(t *Try) (has bool) {
	here := slices.DeleteFunc(slices.Clone(s.tries), func(o Try) bool { return o.Process != t.Process || o.Generation != t.Generation })
	overlaps := func(a *Try) bool {
		return count(here, func(b Try) bool { return a.Begin < b.At && b.Begin < a.At }) > 1
	}
	for i := range here {
		switch o := &here[i]; {
		case o.At > t.Begin:
		case o.Result == Fine || slices.ContainsFunc(o.Steps, Step.rejects) || overlaps(o):
			has = false
		case s.orderedBetween(o.At, t.Begin, Redrive, RedriveOutOfOrder, Apply):
			has = false
		case slices.ContainsFunc(o.Steps, Step.gaveResult):
			has = true
		}
	}
	return has && !overlaps(t)
}

// holds reports whether the earlier event o has certainly kept s waiting during a period. o must have failed
// before, must have become a dead letter, and nothing may have ended it by then.
func (c *checker) holds(o, s *story, from, to Time) bool {
	g := s.group
	failed := slices.ContainsFunc(o.tries, func(t Try) bool { return t.Result != Fine && t.At < from })
	if g.Passes || !o.before(s) || !failed || !o.wasDead() {
		return false
	}
	applied := o.applied() && c.End.Effects[o.effects[0]].At < to
	removed := o.orderedBetween(0, to, Discard, Erase) || len(o.erasures) > 0 || o.outlived(g.KeepsDead, to)
	stale := c.keyHas(o, func(m *story) bool {
		return m.applied() && (m.outdates(o) || m.contains(o)) && c.End.Effects[m.effects[0]].At < to
	})
	// In these cases the group may have got o after s, as promise 2 allows.
	lateCopy := len(o.sent) > 1 && (o.optional() || o.outlived(g.KeepsIDs, to))
	repaired := c.setBackBetween(o.write.Begin, to) || c.unplaced(o, to) || slices.Contains(c.Lost, o.ID) || slices.Contains(c.Lost, s.ID)
	// If o is older than the history of a backfill, the group has it only as a live event. All past events of
	// the key are in front of it, even if it is unreadable and becomes a dead letter before they are read.
	behindPast := o.optional() && o.past == 0 && s.past != 0
	return !applied && !removed && !stale && !lateCopy && !repaired && !behindPast
}
