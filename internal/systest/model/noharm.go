package model

import "slices"

// noHarm checks promise 4: the failure of one event costs no other event an attempt, and the
// settings of a service apply to that service and to no other.
func (c *checker) noHarm() {
	c.encryption()
	for _, err := range c.Errors {
		c.reportf(NoHarm, "call failed without a reason", "%s", err)
	}
	for _, s := range c.stories {
		if len(c.Calls) > 0 {
			c.attempts(s)
			c.delays(s)
		}
		c.retentions(s)
	}
	for i := range c.Groups {
		c.concurrency(&c.Groups[i])
		c.rate(&c.Groups[i])
	}
}

func (c *checker) attempts(s *story) {
	if s.results(Unreadable) > 0 {
		return
	}
	spent := s.results(Failed, Permanent) + count(s.tries, func(t Try) bool { return c.mayCount(s.group, t) })
	spent += s.triesWithoutPayload()
	spent += s.kills() // a crash that another event or a fault has caused does not count
	if s.group.DurableAttempts {
		// Deliveries that overlap share the count. Each copy may overlap with a replay from the inbox.
		spent += len(c.Disturbances) + s.results(Interrupted) + len(s.sent)
	}
	if c.lostItsID(s) { // like a permanent error, the refusal is repeated if its dead letter could not be written
		spent += max(1, count(s.tries, func(t Try) bool { return t.IDTaken }))
	}
	counted := 0
	for _, call := range s.calls {
		counted = max(counted, call.Attempt-1)
	}
	for _, r := range s.records {
		counted = max(counted, min(r.Attempts, s.group.Attempts))
	}
	if s.wasDead() && s.ordered(GiveUp) == 0 && s.results(Permanent)+s.triesWithoutPayload() == 0 && !c.lostItsID(s) && spent < s.group.Attempts {
		c.blame(s, NoHarm, "given up with attempts left", "own failures: ", spent)
	} else if counted > spent {
		c.blame(s, NoHarm, "attempt counted without a failure", counted, " counted, own failures: ", spent)
	}

	// A batch is divided after an error, so only single calls show a repetition.
	chances := max(len(s.sent), 1) + s.ordered(Redrive, RedriveOutOfOrder, Apply) + s.lostOrders + len(c.Disturbances)
	if s.group.From != 0 {
		chances++ // the backfill has a copy
	}
	if n := count(s.calls, func(call Call) bool { return call.Result == Permanent && !call.Batch }); n > chances {
		c.blame(s, NoHarm, "permanent failure repeated", n, " calls for ", chances, " deliveries and redrives")
	}
}

func (s *story) kills() int { return count(s.calls, func(call Call) bool { return call.Kills }) }

func (s *story) wasDead() bool {
	return s.is(Dead, Expired, Published) || slices.ContainsFunc(s.orders, func(o Order) bool { return o.Of == "" || o.Of == Dead })
}

func (c *checker) retentions(s *story) {
	switch g := s.group; {
	case g.KeepsDead == 0 && s.is(Expired):
		c.blame(s, NoHarm, "dead letter expired without a retention")
	case g.KeepsStale == 0 && s.is(StaleExpired):
		c.blame(s, NoHarm, "stale event expired without a retention")
	case g.DropsStale && s.is(Stale, StaleExpired):
		c.blame(s, NoHarm, "stale event kept against the setting")
	case g.KeepsIDs == 0 && s.applied() && !s.is(Handled, Dropped):
		c.blame(s, NoHarm, "id deleted without a retention")
	case g.KeepsDiscarded == 0 && s.discarded() && !s.is(Discarded, Dead, Waiting):
		c.blame(s, NoHarm, "discarded letter deleted without a retention")
	}
}

func (c *checker) concurrency(g *Group) {
	limited := func(call Call) bool { return call.Group == g.Name && !call.Batch && call.Result != Interrupted }
	for _, a := range c.Calls {
		if g.Concurrency == 0 || !limited(a) {
			continue
		}
		n := count(c.Calls, func(b Call) bool {
			return b.Begin <= a.Begin && a.Begin < b.End && limited(b) && b.Process == a.Process && b.Topic == a.Topic
		})
		if n > g.Concurrency {
			c.reportf(NoHarm, "concurrency exceeded", "%d calls in %s at %s, the limit is %d", n, a.Process, seconds(a.Begin), g.Concurrency)
			return
		}
	}
}

// relayAttempts checks that rows only wait while their broker is away.
func (c *checker) relayAttempts() {
	if c.End.Retried > 0 {
		c.reportf(NoHarm, "outage of the broker cost an attempt", "%d rows", c.End.Retried)
	}
}
