package model

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// good returns a history without violations: the group g has applied the events a and b of one key.
func good() *History {
	h := &History{Groups: []Group{{Name: "g", Attempts: 2, Passes: true}}, Slack: 10}
	h.write(10, Event{Name: "a", ID: "a"})
	h.write(20, Event{Name: "b", ID: "b"})
	h.applies("a", "b")
	return h
}

func (h *History) write(at Time, events ...Event) *Write {
	h.Writes = append(h.Writes, Write{Begin: at, End: at + 1, Topic: "t", Key: "k", Events: events})
	return &h.Writes[len(h.Writes)-1]
}

// applies replaces all effects and records.
func (h *History) applies(ids ...string) {
	h.End = State{}
	for i, id := range ids {
		h.End.Effects = append(h.End.Effects, Effect{At: Time(100 + i), Group: "g", ID: id})
		h.record(id, Handled)
	}
}

func (h *History) record(id string, s Status) *Record {
	h.End.Records = append(h.End.Records, Record{Group: "g", ID: id, Status: s})
	return &h.End.Records[len(h.End.Records)-1]
}

// change is a step from one history to another.
type change func(*History)

func all(changes ...change) change {
	return func(h *History) {
		for _, c := range changes {
			c(h)
		}
	}
}

func applies(ids ...string) change  { return func(h *History) { h.applies(ids...) } }
func is(id string, s Status) change { return func(h *History) { h.record(id, s) } }
func holds(h *History)              { h.Groups[0].Passes = false }
func forgetsIDs(h *History)         { h.Groups[0].KeepsIDs, h.End.Records = 1, nil }

func versions(a, b uint64) change {
	return func(h *History) { h.Writes[0].Events[0].Version, h.Writes[1].Events[0].Version = a, b }
}

func order(a Action, applied ...string) change {
	return func(h *History) {
		h.Orders = append(h.Orders, Order{Begin: 50, End: 51, Group: "g", ID: "a", Action: a, Applied: applied})
	}
}

// publishedAt sends the letter of a to a topic.
func publishedAt(at Time) change {
	return func(h *History) {
		h.Exits = append(h.Exits, Exit{At: at, Group: "g", ID: "a", Status: Published})
	}
}

func call(id string, attempt int, r Result) change {
	return func(h *History) {
		h.Calls = append(h.Calls, Call{Begin: 30, End: 60, Group: "g", ID: id, Attempt: attempt, Result: r})
	}
}

func schedule(name string) change {
	return func(h *History) { h.write(30, Event{Name: name, ID: "timer", Due: 90, Version: 1}) }
}

func waiting(names ...string) change { return func(h *History) { h.End.Scheduled = names } }
func send(at Time) change            { return func(h *History) { h.Sends = []Send{{at, "x"}} } }

func cancel(topic string, found int) change {
	return func(h *History) {
		w := h.write(40)
		w.Topic, w.CancelKey, w.Cancelled = topic, true, found
	}
}

func virtual(h *History)    { h.Virtual = true }
func realTime(h *History)   { h.Virtual = false }
func dropsStale(h *History) { h.Groups[0].DropsStale = true }
func keepsA(h *History)     { h.record("a", Stale).Content = true }

func tryNow(h *History) {
	order(TryNow)(h)
	h.Orders[len(h.Orders)-1].Of = Waiting
}

func outageWait(d time.Duration) change { return func(h *History) { h.Groups[0].OutageWait = d } }

func try(id string, at Time, r Result) change {
	return func(h *History) { h.Tries = append(h.Tries, Try{At: at, Group: "g", ID: id, Result: r}) }
}

// deadOf makes a a dead letter after two attempts with this result.
func deadOf(r Result) change {
	return all(virtual, deadA, call("a", 1, r), try("a", 2*time.Second, r), try("a", 3*time.Second, r))
}

// fiveKeysFail adds events that fail at once, and are applied later.
func fiveKeysFail(h *History) {
	for _, id := range strings.Fields("v w x y z") {
		h.write(25, Event{Name: id, ID: id}).Key = id
		h.End.Effects = append(h.End.Effects, Effect{At: time.Minute, Group: "g", ID: id})
		all(try(id, 26, Down), is(id, Handled))(h)
	}
}

// delayed lets the first attempt of a ask for a delay of three seconds, and adds the next call.
func delayed(next Time, attempt int) change {
	return func(h *History) {
		h.Virtual, h.Calls = true, []Call{
			{Begin: 30, End: 40, Group: "g", ID: "a", Attempt: 1, Result: Failed, Delay: 3 * time.Second},
			{Begin: next, End: next + 1, Group: "g", ID: "a", Attempt: attempt, Result: Fine},
		}
	}
}

// callsEach adds 20 calls to a group that allows one in a second.
func callsEach(gap Time) change {
	return func(h *History) {
		h.Virtual, h.Groups[0].Rate, h.Calls = true, 1, nil
		for i := range Time(20) {
			h.Calls = append(h.Calls, Call{Begin: i * gap, Group: "g", Result: Fine})
		}
	}
}

var (
	droppedA   = all(versions(1, 2), applies("b"), is("a", Dropped))
	staleA     = all(droppedA, keepsA)
	outage     = all(deadOf(Down), fiveKeysFail, outageWait(time.Hour))
	deadA      = all(applies("b"), is("a", Dead))
	discardedA = all(applies("b"), is("a", Discarded))
)

// Each fault breaks its rule. With the excuse, the history has no violation again.
var cases = []struct {
	promise       Promise
	rule          string
	fault, excuse change
}{
	{OneState, "lost", applies("b"), is("a", Dead)},
	{OneState, "lost", applies("b"), func(h *History) { h.Groups[0].From = 15 }},
	{OneState, "applied twice", applies("a", "b", "a"), forgetsIDs},
	{OneState, "applied and also given up", is("a", Dead), deadA},
	{OneState, "effect without a committed event", applies("a", "b", "c"), func(h *History) { h.write(30, Event{ID: "c"}) }},
	{OneState, "recorded as handled without an effect", all(applies("a"), is("b", Handled)), nil},
	{OneState, "dropped without a reason", all(versions(2, 2), applies("a"), is("b", Dropped), dropsStale), versions(2, 1)},
	{OneState, "dropped without a reason", all(staleA, versions(2, 2)), staleA},
	{OneState, "stale event not kept", droppedA, keepsA},
	{OneState, "stale event not kept", droppedA, dropsStale},
	{OneState, "stale event without its payload", all(droppedA, is("a", Stale)), staleA},
	{OneState, "applied and also given up", keepsA, staleA},
	{OneState, "dropped without a reason", all(versions(1, 2), schedule("x"), send(90), is("timer", Dropped)), applies("a", "b", "timer")},
	{OneState, "dead letter without its type", all(deadA, func(h *History) { h.Writes[0].Events[0].Type = "paid" }), call("a", 0, Unreadable)},
	{OneState, "effect overwritten", func(h *History) { h.End.Counters = map[string]int{"g": 1} }, func(h *History) { h.End.Counters["g"]++ }},
	{OneState, "applied again after its snapshot", all(versions(3, 3), func(h *History) { h.Writes[0].Events[0].SnapshotFor = "g" }), versions(3, 4)},
	{OneState, "scheduled event lost", schedule("x"), cancel("t", 1)},
	{OneState, "scheduled event lost", schedule("x"), func(h *History) { h.End.Refused = []string{"timer"} }},
	{OneState, "scheduled event replaced", all(schedule("x"), schedule("y"), waiting("y")), waiting("x")},
	{OneState, "sent before its time", all(schedule("x"), send(80), applies("a", "b", "timer")), send(90)},
	{OneState, "cancel missed an event", all(schedule("x"), cancel("t", 0), waiting("x")), func(h *History) { h.Writes[3].End = 95 }},
	{OneState, "cancel reported a wrong number", all(schedule("x"), cancel("other", 1)), nil},

	{InOrder, "applied out of order", applies("b", "a"), order(Redrive)},
	{InOrder, "applied out of order", applies("b", "a"), func(h *History) { h.Writes[0].Key, h.Writes[1].Key = "", "" }},
	{InOrder, "applied out of order", all(applies("b", "a"), order(Redrive, "b")), order(RedriveOutOfOrder, "b")},
	{InOrder, "applied out of order", all(holds, applies("b", "a"), order(RedriveOutOfOrder)), nil},
	{InOrder, "older version applied after a newer one", versions(2, 1), versions(2, 2)},
	{InOrder, "older version applied after a newer one", all(versions(1, 2), applies("b", "a")), order(Apply)},
	{InOrder, "held key went on", all(holds, deadA), all(discardedA, order(Discard))},

	{WorkEnds, "events stay in transit", func(h *History) { h.End.Unacked = 1 }, nil},
	{WorkEnds, "waits without a dead letter", all(holds, applies(), is("b", Waiting)), is("a", Dead)},
	{WorkEnds, "key held without a dead letter", all(holds, applies("a"), func(h *History) { h.End.HeldKeys = map[string]int{"g": 1} }), is("b", Dead)},
	{NoHarm, "outage of the broker cost an attempt", func(h *History) { h.End.Retried = 1 }, nil},
	{WorkEnds, "retention of the outbox not carried out", func(h *History) { h.End.Unswept = 1 }, nil},
	{WorkEnds, "retention of the inbox not carried out", func(h *History) { h.Groups[0].KeepsIDs = 1 }, forgetsIDs},
	{WorkEnds, "retention of the inbox not carried out", all(staleA, func(h *History) { h.Groups[0].KeepsStale = 1 }), all(droppedA, is("a", StaleExpired))},
	{WorkEnds, "shutdown waited without a handler", func(h *History) { h.Shutdowns = []Shutdown{{Begin: 35, End: 65}} }, call("a", 1, Fine)},
	{WorkEnds, "handler began after the stop", func(h *History) {
		h.Virtual = true
		h.Calls = append(h.Calls, Call{Begin: time.Second, End: time.Second, Group: "g", Process: "p", ID: "a", Attempt: 1, Result: Fine})
		h.Shutdowns = []Shutdown{{Begin: 35, End: 35, Process: "p"}}
	}, func(h *History) { h.Shutdowns[0].Process = "another" }},

	{NoHarm, "call failed without a reason", func(h *History) { h.Errors = []string{"deadlock"} }, nil},
	{NoHarm, "given up with attempts left", all(deadA, call("a", 1, Failed)), call("a", 2, Failed)},
	{NoHarm, "given up with attempts left", all(deadA, call("a", 1, Failed)), order(GiveUp)},
	{NoHarm, "given up with attempts left", deadOf(Unavailable), outageWait(time.Second)},
	{NoHarm, "given up with attempts left", outage, outageWait(0)},
	{NoHarm, "given up with attempts left", outage, outageWait(time.Second)},
	{NoHarm, "given up with attempts left", outage, try("b", time.Second, Fine)},
	{NoHarm, "given up with attempts left", outage, func(h *History) { h.Tries = h.Tries[:5] }},
	{NoHarm, "attempts not carried over", delayed(4*time.Second, 1), delayed(4*time.Second, 2)},
	{NoHarm, "attempts not carried over", delayed(4*time.Second, 1), fiveKeysFail},
	{NoHarm, "tried before the end of its delay", delayed(time.Second, 2), tryNow},
	{NoHarm, "tried before the end of its delay", all(delayed(time.Second, 2), tryNow, func(h *History) {
		h.Groups[0].Attempts, h.Calls[1].Result, h.Calls[1].Delay = 3, Failed, time.Hour
		h.Calls = append(h.Calls, Call{Begin: time.Minute, Group: "g", ID: "a", Attempt: 3, Result: Fine})
	}), tryNow},
	{NoHarm, "rate limit exceeded", callsEach(time.Second / 2), callsEach(time.Second)},
	{NoHarm, "rate limit exceeded", callsEach(time.Second / 2), realTime},
	{NoHarm, "stale event kept against the setting", all(staleA, dropsStale), droppedA},
	{NoHarm, "stale event expired without a retention", all(droppedA, is("a", StaleExpired)), func(h *History) { h.Groups[0].KeepsStale = 1 }},
	{NoHarm, "attempt counted without a failure", call("a", 2, Fine), func(h *History) {
		h.Groups[0].DurableAttempts, h.Disturbances = true, []Disturbance{{What: "crash"}}
	}},
	{NoHarm, "permanent failure repeated", all(deadA, call("a", 1, Permanent), call("a", 1, Permanent)), order(Redrive)},
	{NoHarm, "dead letter expired without a retention", all(discardedA, is("a", Expired)), func(h *History) { h.Groups[0].KeepsDead = 1 }},
	{NoHarm, "id deleted without a retention", func(h *History) { h.End.Records = nil }, forgetsIDs},
	{NoHarm, "discarded letter deleted without a retention", all(applies("b"), order(Discard)), func(h *History) { h.Groups[0].KeepsDiscarded = 1 }},
	{
		NoHarm, "concurrency exceeded", all(call("a", 1, Fine), call("b", 1, Fine), func(h *History) { h.Groups[0].Concurrency = 1 }),
		func(h *History) { h.Calls[0].Process = "other" },
	},

	{DecisionsStand, "discarded event came back", order(Discard), discardedA},
	{DecisionsStand, "discarded event came back", all(deadA, order(Discard)), nil},
	{DecisionsStand, "discarded event came back", all(staleA, order(Discard)), discardedA},
	{DecisionsStand, "stale event not applied on order", all(staleA, order(Apply)), applies("b", "a")},
	{DecisionsStand, "stale event not applied on order", all(staleA, publishedAt(40), order(Apply)), publishedAt(60)},
	{DecisionsStand, "event went on after it was given up", order(GiveUp), deadA},
	{DecisionsStand, "event went on after it was given up", order(GiveUp), order(Redrive)},
	{DecisionsStand, "erased content is stored", all(discardedA, order(Erase), func(h *History) { h.record("a", Noted).Content = true }), discardedA},
}

func TestEachViolationIsNoticed(t *testing.T) {
	t.Parallel()
	if found := Check(good()); found != nil {
		t.Fatalf("the good history has violations: %v", found)
	}
	for _, c := range cases {
		t.Run(c.rule, func(t *testing.T) {
			t.Parallel()
			h := good()
			c.fault(h)
			if found := Check(h); !slices.ContainsFunc(found, func(v Violation) bool { return v.Promise == c.promise && v.Rule == c.rule }) {
				t.Errorf("found only %v", found)
			}
			if want := c.promise != WorkEnds || h.Shutdowns != nil; Finished(h) != want {
				t.Errorf("Finished is %t, want %t", !want, want)
			}
			if c.excuse == nil {
				return
			}
			if c.excuse(h); Check(h) != nil {
				t.Errorf("with the excuse: found %v", Check(h))
			}
		})
	}
}

func TestExplainShowsOnlyTheKeyOfTheViolation(t *testing.T) {
	t.Parallel()
	h := good()
	h.write(time.Second, Event{Name: "c", ID: "c"}).Key = "other"
	h.applies("b", "a", "c")
	all(gives("g", "b", 60), gives("g", "c", 60))(h)
	text := Explain(h, Check(h)[0])
	if !strings.Contains(text, "gives b to g, number 0\n   0.000s g APPLIES b\n   0.000s g APPLIES a\n") || strings.Contains(text, "APPLIES c") {
		t.Errorf("explanation:\n%s", text)
	}
}
