package model

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"
	"time"
)

// This file has promise 6: what an event costs, in calls and in time. The rules count, and use a time only as the
// least that a delay lasts. So a slow machine allows more calls, and causes no violation.

const (
	// batchRetries is how often a batch that asks for a delay is delivered again before it is divided.
	batchRetries = 2
	// The delay after a call that costs no attempt grows by freeStep each time, up to freeMost.
	freeStep, freeMost = 100 * time.Millisecond, 30 * time.Second

	// A stopped subscription moves the events of up to fewKeys into the inbox, with one call for each key. It tries
	// an event that asks for a delay up to maxPolls times when it has asked to be.
	fewKeys, maxPolls  = 20, 5
	defaultConcurrency = 64

	// When all works again, a group has recoverWithin for its events, and workPerAttempt more for each attempt.
	recoverWithin, workPerAttempt = 2 * time.Minute, 500 * time.Millisecond
)

// Pulse is the time that each of History.Pulses stands for.
const Pulse = 250 * time.Millisecond

// Exit is the end of a delivery that leaves no record in the inbox. Status is Filtered or Published.
type Exit struct {
	At        Time
	Group, ID string
	Status    Status
}

func (c *checker) costs() {
	for _, s := range c.stories {
		c.callsOfEvent(s)
	}
	bySubscription := map[[2]string][]Try{}
	for _, t := range c.Tries {
		of := [2]string{t.Process, t.Topic}
		bySubscription[of] = append(bySubscription[of], t)
	}
	for _, tries := range bySubscription {
		c.probes(tries)
	}
	for _, stories := range c.byKey {
		if !c.Unordered {
			c.callsOfKey(stories)
			continue
		}
		for alone := range slices.Chunk(stories, 1) { // the rule for probes limits their sum
			c.callsOfKey(alone)
		}
	}
	for i := range c.Groups {
		c.recovery(&c.Groups[i])
	}
}

// callsOfEvent checks that an event gets at most its attempts, and the calls that a cause excuses.
func (c *checker) callsOfEvent(s *story) {
	g := s.group
	if len(s.calls) < 2 || s.results(Unreadable) > 0 {
		return
	}
	c.killsOfEvent(s)
	from, to, processes := span(s.calls)
	copies := max(c.copies(s, s.write.Begin, to)-1, 0)
	if g.From != 0 {
		copies++ // of the backfill
	}
	faults := c.faultsBetween(from, to) + c.slowLeases(s)

	// Each of these gives the event all its attempts again.
	rounds := 1 + s.ordered(Redrive, RedriveOutOfOrder, Apply) + s.lostOrders
	rounds += count(c.Restores, func(r Restore) bool { return from < r.At && r.Backup < to })
	if !g.DurableAttempts {
		rounds += processes - 1 // each counts in its memory
	}
	if s.is(Published) || g.KeepsIDs > 0 { // the group may not know a copy
		rounds += copies + min(faults, count(s.exits, func(e Exit) bool { return e.At < to }))
	}
	// In real time a lease may expire unnoticed between a letter and its ack.
	if letters := count(s.exits, func(e Exit) bool { return e.Status == Published }); c.Virtual && letters+min(len(s.effects), 1) > rounds {
		c.blame(s, Costs, "went on after its letter was published", letters, " letters for ", rounds, " deliveries")
	}
	attempts := rounds*g.Attempts + faults + copies
	free := count(s.calls, func(call Call) bool { return c.mayBeFree(g, call) })
	attempts += min(free, (processes+faults+copies)*freeCalls(to-from)+s.ordered(TryNow))
	if allowed := attempts*g.callsPerAttempt(s) + c.failuresBeside(s); len(s.calls) > allowed {
		c.blame(s, Costs, "more calls than attempts and excuses", fmt.Sprintf("%d calls, %d allowed with %d attempts", len(s.calls), allowed, g.Attempts))
	}
}

// killsOfEvent checks that an event kills at most four processes after its crashes can be noticed. The second
// process dies young, so its run expires within seconds.
func (c *checker) killsOfEvent(s *story) {
	const noticedAfter, mostKills = 3 * time.Second, 4
	kills := slices.DeleteFunc(slices.Clone(s.calls), func(call Call) bool { return !call.Kills })
	if n := count(kills, func(call Call) bool { return len(kills) > 1 && call.Begin > kills[1].End+noticedAfter }); n > mostKills {
		c.blame(s, Costs, "keeps killing processes", n, " crashes after the first ones were noticed")
	}
}

// span returns when the calls began and ended, and how many processes have made them.
func span(calls []Call) (from, to Time, processes int) {
	seen := map[string]bool{}
	from = calls[0].Begin
	for _, call := range calls {
		from, to, seen[call.Process] = min(from, call.Begin), max(to, call.End), true
	}
	return from, to, len(seen)
}

// faultsBetween counts the disturbances and stops that may have interrupted a call of a period.
func (c *checker) faultsBetween(from, to Time) int {
	return count(c.Disturbances, func(d Disturbance) bool { return d.At <= to && (from-noticeWithin <= d.At || !c.Virtual) }) +
		count(c.Shutdowns, func(s Shutdown) bool { return from <= s.End && s.Begin <= to })
}

// slowLeases counts the attempts that have lost their lease in real time. A slow machine causes that without a fault.
func (c *checker) slowLeases(s *story) int {
	return count(s.tries, func(t Try) bool { return t.Interrupted && !c.Virtual })
}

// atBreaker returns the key of an event for the circuit breaker. Without order, each event is a key of its own.
func (c *checker) atBreaker(s *story) string {
	if c.Unordered {
		return s.write.Topic + "/" + s.ID
	}
	return s.lane()
}

// mayBeFree reports whether a call may have cost no attempt. Once enough keys have failed, a subscription with an
// outage wait may take each ordinary error for an outage, also in the minute after its end.
func (c *checker) mayBeFree(g *Group, call Call) bool {
	if ordinary := call.Result == Down || call.Result == Failed; !ordinary || g.OutageWait == 0 {
		return call.Result == Unavailable
	}
	failing := map[string]bool{}
	for _, t := range c.Tries {
		if s := c.byID[groupID{t.Group, t.ID}]; s != nil && t.Result != Fine && t.Process == call.Process && t.Begin < call.End {
			failing[c.atBreaker(s)] = true
		}
	}
	return len(failing) >= outageKeys
}

// freeCalls returns how many calls that cost no attempt fit into a time, one after the other.
func freeCalls(within time.Duration) (n int) {
	for ; within >= 0; within -= min(Time(n)*freeStep, freeMost) {
		n++
	}
	return n
}

// callsPerAttempt is more than one if the event was in a batch, which is halved until the failing event is alone.
func (g *Group) callsPerAttempt(s *story) int {
	if !slices.ContainsFunc(s.calls, func(call Call) bool { return call.Batch }) {
		return 1
	}
	return 1 + bits.Len(uint(max(g.BatchSize, 1)-1)) + batchRetries
}

// failuresBeside counts the failed calls of other events that may have shared a batch with s. Each may repeat one call.
func (c *checker) failuresBeside(s *story) int {
	return count(c.Calls, func(o Call) bool {
		return o.Batch && o.Result != Fine && o.Group == s.group.Name && o.Topic == s.write.Topic && o.ID != s.ID &&
			slices.ContainsFunc(s.tries, func(t Try) bool { return t.Process == o.Process && t.Begin < o.End && o.Begin < t.At })
	})
}

// callsOfKey checks an outage that concerns too few keys to stop the subscription. Only the key's first event is
// then tried again and again, so the calls grow with the time, and not with the events that wait.
func (c *checker) callsOfKey(stories []*story) {
	var calls []Call
	events, restarts := 0, 0
	for _, s := range stories {
		free := slices.DeleteFunc(slices.Clone(s.calls), func(call Call) bool { return call.Result != Unavailable || call.Batch || !call.Outage })
		if calls = append(calls, free...); len(free) > 0 {
			events++
			restarts += len(s.orders) + len(s.erasures) + max(len(s.sent)-1, 0) + c.slowLeases(s)
		}
	}
	if len(calls) == 0 {
		return
	}
	from, to, processes := span(calls)
	g := stories[0].group
	if g.OutageWait > 0 && to >= g.OutageWait { // attempts may count again
		return
	}
	// The delays may begin again when the event moves into the inbox, and when the key gets another first event.
	restarts += 2*processes + c.faultsBetween(from, to) + count(stories, func(s *story) bool {
		return slices.ContainsFunc(s.calls, func(call Call) bool { return !call.Outage && from < call.End && call.Begin < to })
	})
	allowed := restarts * freeCalls(to-from)
	if len(calls) > allowed {
		c.blame(stories[0], Costs, "calls of a key in an outage grow with its events",
			fmt.Sprintf("%d calls for %d events from %s to %s, %d allowed", len(calls), events, seconds(from), seconds(to), allowed))
	}
}

// probes checks each period without a success among the attempts of one subscription in one process.
func (c *checker) probes(tries []Try) {
	slices.SortFunc(tries, func(a, b Try) int { return cmp.Compare(a.At, b.At) })
	p := &stopCheck{checker: c}
	for _, t := range tries {
		s := c.byID[groupID{t.Group, t.ID}]
		switch {
		case s == nil:
		case t.Result != Fine:
			p.failed(s, t)
		case slices.ContainsFunc(s.calls, t.has):
			p.judge(t.At - instant)
			p = &stopCheck{checker: c, success: t.At + instant, firstFailure: p.firstFailure, failedBefore: p.firstFailure != 0}
		}
	}
	p.judge(tries[len(tries)-1].At)
}

// has reports whether a call of the event of t belongs to t.
func (t Try) has(call Call) bool {
	return call.Process == t.Process && t.Begin < call.Begin && call.Begin < t.At
}

// stopCheck follows a subscription from one success to the next.
type stopCheck struct {
	*checker

	success, firstFailure Time
	failedBefore          bool // before that success
	failing               map[string]bool
	stopped               Time // since then the subscription must know of the outage
	later                 []Try
}

func (p *stopCheck) failed(s *story, t Try) {
	p.firstFailure = cmp.Or(p.firstFailure, t.Begin)
	switch {
	case !t.outage(), t.Result == Down && s.group.OutageWait == 0:
	case p.stopped != 0:
		p.later = append(p.later, t)
	case s.write.Begin > p.success: // an older event may look like a bad one
		if p.failing == nil {
			p.failing = map[string]bool{}
		}
		if p.failing[p.atBreaker(s)] = true; len(p.failing) == outageKeys {
			p.stopped = t.At + instant
		}
	}
}

// judge checks that only probes have called the system since the stop. Each excuse is limited by the places of the
// subscription or by a constant, or needs an earlier call of its event.
func (p *stopCheck) judge(end Time) {
	if len(p.later) == 0 {
		return
	}
	g := p.byID[groupID{p.later[0].Group, p.later[0].ID}].group
	if g.OutageWait > 0 { // then attempts count again
		end = min(end, p.firstFailure+g.OutageWait)
	}
	calls, excused, lanes, seen := 0, 0, map[string]bool{}, map[*story]bool{}
	for _, t := range p.later {
		s := p.byID[groupID{t.Group, t.ID}]
		if t.Begin < p.stopped || t.At > end || !slices.ContainsFunc(s.calls, t.has) {
			continue
		}
		calls++
		if lanes[s.lane()] = true; !seen[s] {
			seen[s] = true
			excused += p.beyondProbes(s, end)
		}
	}
	// One event of a key may have passed the breaker before the stop.
	places := max(cmp.Or(g.Concurrency, defaultConcurrency), 2*g.BatchSize)
	allowed := probesWithin(end-p.stopped) + min(len(lanes), places) + min(len(lanes), fewKeys) + excused + p.faultsBetween(p.stopped, end)
	if t := p.later[0]; calls > allowed {
		p.found = append(p.found, Violation{Costs, "more calls in an outage than probes", g.Name, p.byID[groupID{t.Group, t.ID}].write.Key,
			fmt.Sprintf("%d calls of %s for %s from %s to %s, %d allowed", calls, t.Process, t.Topic, seconds(p.stopped), seconds(end), allowed)})
	}
}

// beyondProbes returns how often a stopped subscription may try an event without a probe.
func (p *stopCheck) beyondProbes(s *story, end Time) int {
	again := max(count(s.calls, func(call Call) bool { return call.Begin < end })-1, 0)
	polls := count(s.calls, func(call Call) bool { return call.Delay >= inboxDelay && call.Begin < end })
	n := min(polls, maxPolls) + s.ordered(TryNow)
	if p.Unordered { // it moves into the inbox with its next failure
		n++
	}
	if n = min(n, again); p.failedBefore && s.write.Begin < p.success { // each success lets the waiting events be tried once
		n++
	}
	return n
}

// probesWithin returns the most probes in the first time of a stop. There are three kinds, whose intervals double.
func probesWithin(d time.Duration) (n int) {
	for _, longest := range []time.Duration{30 * time.Second, 30 * time.Second, 15 * time.Second} {
		for age := Time(0); age <= d; age += min(max(age, time.Millisecond), longest) {
			n++
		}
	}
	return n
}

// recovery checks that a group finishes its events in time, once no fault, failure or order holds a key any more.
func (c *checker) recovery(g *Group) {
	if c.Recovered == 0 {
		return
	}
	from := c.Recovered
	for _, d := range c.Disturbances {
		from = max(from, d.At)
	}
	for _, o := range c.Orders {
		if o.Group == g.Name {
			from = max(from, o.End)
		}
	}
	for _, call := range c.Calls {
		if call.Group == g.Name && call.Result != Fine && (call.Result != Permanent || !g.Passes) {
			from = max(from, call.End)
		}
	}
	for _, s := range c.stories {
		if s.group != g {
			continue
		}
		last := s.lastWork()
		attempts := count(c.Tries, func(t Try) bool { return t.Group == g.Name && from < t.At && t.Begin < last }) +
			count(c.Exits, func(e Exit) bool { return e.Group == g.Name && e.Status == Filtered && from < e.At && e.At < last })
		if waited, limit := c.elapsed(max(from, s.Due), last), recoverWithin+Time(attempts)*workPerAttempt; waited > limit {
			c.blame(s, Costs, "waits although all works again", fmt.Sprintf("for %s since %s, %s allowed", seconds(waited), seconds(from), seconds(limit)))
		}
	}
}

// lastWork returns when the group has last called or filtered the event, or published its letter.
func (s *story) lastWork() (at Time) {
	for _, call := range s.calls {
		at = max(at, call.Begin)
	}
	for _, e := range s.exits {
		at = max(at, e.At)
	}
	return at
}

// elapsed returns the length of a period. In real time it counts pulses, so this clock is as slow as the machine.
func (c *checker) elapsed(from, to Time) time.Duration {
	if c.Virtual {
		return to - from
	}
	return Pulse * Time(count(c.Pulses, func(at Time) bool { return from < at && at < to }))
}
