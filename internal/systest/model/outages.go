package model

import (
	"cmp"
	"slices"
	"time"
)

// This file has the part of promise 4 that docs/reference/handling.md#outages describes. The
// numbers are from there.
const (
	outageKeys = 5               // so many failing keys are an outage
	inboxDelay = 3 * time.Second // with this delay an event moves into the inbox at once
	rateBurst  = 4               // a process may be so many events ahead, or a second
	rateLead   = 50 * time.Millisecond
)

// instant is the distance below which the order of two facts is not known.
const instant = 100 * time.Microsecond

// mayCount reports whether t may cost an attempt although its event is not the cause. The outage wait
// counts from the start of the history, because no outage is older.
func (c *checker) mayCount(g *Group, t Try) bool {
	switch {
	case !t.outage():
		return false
	case g.OutageWait == 0:
		return t.Result == Down
	case !c.Virtual || t.At >= g.OutageWait:
		return true
	}
	return t.Result == Down && !c.noticed(t)
}

func (t Try) outage() bool { return t.Result == Down || t.Result == Unavailable }

// noticed reports whether the subscription of t must know of the outage: enough keys have failed since
// its last success. Events from before that success are left out, because they may look like bad ones.
func (c *checker) noticed(t Try) bool {
	here := slices.DeleteFunc(slices.Clone(c.Tries), func(o Try) bool { return o.Process != t.Process || o.Topic != t.Topic })
	var success Time
	for _, o := range here {
		if o.Result == Fine && o.At < t.At+instant && c.reachedHandler(o) {
			success = max(success, o.At+instant)
		}
	}
	keys := map[string]bool{}
	for _, o := range here {
		if s := c.byID[groupID{o.Group, o.ID}]; s != nil && o.outage() && s.write.Begin > success && o.At < t.At-instant {
			keys[c.atBreaker(s)] = true
		}
	}
	return len(keys) >= outageKeys
}

// reachedHandler is false if t has only put its event into the queue of a key.
func (c *checker) reachedHandler(t Try) bool {
	s := c.byID[groupID{t.Group, t.ID}]
	return s != nil && slices.ContainsFunc(s.effects, func(i int) bool { return c.End.Effects[i].At < t.At })
}

// lane is the same for events that are never handled at the same time.
func (s *story) lane() string { return s.write.Topic + "/" + cmp.Or(s.write.Key, s.ID) }

// delays checks that an event takes its delay and its attempts into the inbox. On the broker, another
// process would know neither of them.
func (c *checker) delays(s *story) {
	// Each order to try now allows one early call. If it comes during a delivery, which may wait long
	// for the rate limit, it applies to the next delivery.
	unused := slices.DeleteFunc(slices.Clone(s.orders), func(o Order) bool { return o.Action != TryNow })
	for i := 1; i < len(s.calls); i++ {
		a, b := s.calls[i-1], s.calls[i]
		unused = slices.DeleteFunc(unused, func(o Order) bool { return i > 1 && o.End < s.calls[i-2].End })
		if !c.moves(s, a) || s.orderedBetween(a.Begin, b.Begin, GiveUp) || c.setBackBetween(a.Begin, b.End) ||
			s.forgottenBetween(a.Begin, b.Begin) || c.redrivenAfterCollision(s, a.End, b.Begin) {
			continue
		}
		switch {
		case b.Begin >= a.End+a.Delay-5*time.Millisecond: // databases round times
		case len(unused) > 0 && unused[0].Begin < b.Begin:
			unused = unused[1:]
		default:
			c.blame(s, NoHarm, "tried before the end of its delay", "at ", seconds(b.Begin))
		}
		if a.Result == Failed && b.Attempt <= a.Attempt {
			c.blame(s, NoHarm, "attempts not carried over", "at ", seconds(b.Begin))
		}
	}
}

// moves reports whether the event must be in the inbox after this call. A copy of an event without a
// key may be in flight at the same time, and in a [LastRollout] a spare too.
func (c *checker) moves(s *story, call Call) bool {
	beside := s.write.Key == "" && c.copies(s, call.Begin, call.End) > 1 || c.spares[s.Name] > 0 && c.inLastRollout(call.Begin, call.End)
	if !c.Virtual || call.Batch || call.Delay < inboxDelay || call.Attempt >= s.group.Attempts || beside {
		return false
	}
	failing := map[string]bool{}
	for _, t := range c.Tries {
		if o := c.byID[groupID{t.Group, t.ID}]; o != nil && t.Process == call.Process && t.Result != Fine && t.At < call.End+instant {
			failing[c.atBreaker(o)] = true
		}
	}
	return len(failing) < outageKeys &&
		!slices.ContainsFunc(c.Disturbances, func(d Disturbance) bool { return (d.At - call.End).Abs() < time.Second })
}

// rate checks each period between two calls. Each process may be ahead by its burst, and by the events
// that have waited for their batches.
func (c *checker) rate(g *Group) {
	if !c.Virtual || g.Rate == 0 {
		return
	}
	calls := slices.DeleteFunc(slices.Clone(c.Calls), func(call Call) bool { return call.Group != g.Name || call.Result == Unreadable })
	slices.SortFunc(calls, func(a, b Call) int { return cmp.Compare(a.Begin, b.Begin) })
	for i, first := range calls {
		processes, batched := map[string]bool{}, map[string]bool{}
		for n, last := range calls[i:] {
			processes[last.Process] = true
			if s := c.byID[groupID{g.Name, last.ID}]; s != nil && last.Batch {
				batched[s.lane()] = true
			}
			ahead := float64(len(processes))*(1+max(rateBurst, g.Rate)) + float64(len(batched))
			if float64(n+1) > g.Rate*(last.Begin-first.Begin+rateLead).Seconds()+ahead {
				c.reportf(NoHarm, "rate limit exceeded", "%d calls in %s from %s to %s, the limit is %v a second",
					n+1, g.Name, seconds(first.Begin), seconds(last.Begin), g.Rate)
				return
			}
		}
	}
}
