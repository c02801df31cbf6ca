package model

import "slices"

// Saga has the facts about one instance of a saga with one deadline.
type Saga struct {
	ID string
	// Events has the committed events in the order of their commits.
	Events []SagaEvent
	// Steps is the instance's state at the end. Each step adds itself, and records one follow-up event.
	Steps     []SagaStep
	FollowUps int
	// Early and Skipped have the names of events that the instance keeps or has noted.
	Early, Skipped []string
}

// SagaEvent says what its step does. Due is not zero if it sets the deadline; a Far deadline is after the
// end of the history.
type SagaEvent struct {
	Name, Topic                    string
	Starts, Cancels, Finishes, Far bool
	Due                            Time
	// The event's time is not before Earliest. The saga could know of the event from Known on; zero
	// means never.
	Earliest, Known Time
}

// SagaStep is a committed call. Event is empty for the deadline.
type SagaStep struct {
	At       Time
	Event    string
	AfterEnd bool
}

// sagas checks the promises 1 to 3 for instances.
func (c *checker) sagas() {
	for _, s := range c.Sagas {
		forbid := func(broken bool, p Promise, rule string) {
			if broken {
				c.reportf(p, rule, "%+v", s)
			}
		}
		started := slices.ContainsFunc(s.Events, func(e SagaEvent) bool { return e.Starts })
		for _, e := range s.Events {
			steps := count(s.Steps, func(step SagaStep) bool { return step.Event == e.Name })
			records := count(slices.Concat(s.Early, s.Skipped), func(name string) bool { return name == e.Name })
			forbid(steps+records != 1, OneState, "saga has lost or repeated an event")
		}
		forbid(s.FollowUps != len(s.Steps), OneState, "saga's state and events differ")
		forbid(started && len(s.Early) > 0, WorkEnds, "event waits for a saga that has started")
		s.replay(forbid)
	}
}

// replay checks that each step was allowed after the steps before it.
func (s Saga) replay(forbid func(broken bool, p Promise, rule string)) {
	var deadline SagaEvent // the event that has set it
	finished, last := false, map[string]int{}
	for n, step := range s.Steps {
		forbid(step.AfterEnd != finished, InOrder, "saga's step is on the wrong side of the end")
		i := slices.IndexFunc(s.Events, func(e SagaEvent) bool { return e.Name == step.Event })
		if i < 0 {
			forbid(deadline.Due == 0 || step.At < deadline.Due, OneState, "moved or cancelled deadline reached the saga")
			forbid(s.overtakes(deadline.Due, s.Steps[n:]), InOrder, "saga's deadline overtook an earlier event")
			deadline = SagaEvent{}
			continue
		}
		e := s.Events[i]
		forbid(deadline.Due != 0 && e.Earliest > deadline.Due, InOrder, "event overtook an earlier deadline of its saga")
		forbid(n == 0 && !e.Starts, InOrder, "saga's step came before the start")
		forbid(i < last[e.Topic], InOrder, "saga got a topic's events out of order")
		last[e.Topic], finished = i, finished || e.Finishes
		if finished || e.Cancels {
			deadline = SagaEvent{}
		} else if e.Due != 0 {
			deadline = e
		}
	}
	forbid(!finished && len(s.Skipped) > 0, OneState, "open saga has skipped an event")
	forbid(deadline.Due != 0 && !deadline.Far, WorkEnds, "deadline never reached the saga")
}

// overtakes reports whether one of the steps is that of an event which was known before due.
func (s Saga) overtakes(due Time, steps []SagaStep) bool {
	return slices.ContainsFunc(s.Events, func(e SagaEvent) bool {
		return e.Known != 0 && e.Known < due && slices.ContainsFunc(steps, func(step SagaStep) bool { return step.Event == e.Name })
	})
}
