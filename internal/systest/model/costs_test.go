package model

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// failsAt adds an attempt with one call.
func (h *History) failsAt(at Time, process, id string, r Result) *Call {
	h.Tries = append(h.Tries, Try{Begin: at, At: at + 3, Group: "g", Process: process, Topic: "t", ID: id, Result: r})
	h.Calls = append(h.Calls, Call{Begin: at + 1, End: at + 2, Group: "g", Process: process, Topic: "t", ID: id, Result: r, Outage: r == Unavailable})
	return &h.Calls[len(h.Calls)-1]
}

// spread returns the time of call i, if n calls take a second.
func spread(i, n int) Time { return time.Minute + Time(i)*time.Second/Time(max(n-1, 1)) }

func unordered(h *History) { h.Unordered = true }
func nothing(*History)     {}

// wantLimit checks that the history of build keeps a rule with the number most, and breaks it with the next one.
func wantLimit(t *testing.T, rule string, most int, build func(h *History, n int)) {
	t.Helper()
	for n, want := range map[int]bool{most: false, most + 1: true} {
		h := good()
		h.Virtual = true
		build(h, n)
		found := slices.DeleteFunc(Check(h), func(v Violation) bool { return v.Promise != Costs || v.Rule != rule })
		if len(found) > 0 != want {
			t.Errorf("with %d: found %v, want a violation: %t", n, found, want)
		}
	}
}

func TestEachExcuseAllowsACountOfCalls(t *testing.T) {
	t.Parallel()
	crash := func(at Time) change {
		return func(h *History) { h.Disturbances = append(h.Disturbances, Disturbance{At: at}) }
	}
	othersFail := func(keys int) change {
		return func(h *History) {
			for i := range keys {
				id := fmt.Sprint("e", i)
				h.write(25, Event{Name: id, ID: id}).Key = id
				h.failsAt(time.Second, "p", id, Down)
			}
		}
	}
	twoSends := func(h *History) { h.Sends = []Send{{21, "a"}, {22, "a"}} }
	spare := all(twoSends, func(h *History) { h.Spares = []string{"a"} })
	otherFails := func(h *History) { h.failsAt(time.Second, "p", "b", Failed) }
	otherWaits := func(h *History) { h.failsAt(time.Second, "p", "b", Unavailable) }
	twoProcesses := func(h *History) { h.Calls[0].Process = "q" }
	lostLease := func(h *History) { h.Tries[0].Interrupted = true }
	inBatch := func(h *History) { h.Groups[0].BatchSize, h.Calls[0].Batch = 4, true }
	for name, c := range map[string]struct {
		result Result
		cause  change
		most   int
	}{
		"none":                     {Failed, nothing, 2},
		"no order":                 {Failed, unordered, 2},
		"a crash":                  {Failed, crash(time.Minute), 3},
		"an old crash":             {Failed, crash(time.Second), 2},
		"a later crash":            {Failed, crash(time.Hour), 2},
		"a stop":                   {Failed, func(h *History) { h.Shutdowns = []Shutdown{{Begin: time.Minute, End: time.Hour}} }, 3},
		"a redrive":                {Failed, order(Redrive), 4},
		"try now":                  {Failed, order(TryNow), 2},
		"try now without order":    {Failed, all(order(TryNow), unordered), 2},
		"a failure in the key":     {Failed, otherFails, 2},
		"a failure without order":  {Failed, all(otherFails, unordered), 2},
		"a wait without order":     {Failed, all(otherWaits, unordered), 2},
		"a restore":                {Failed, func(h *History) { h.Restores = []Restore{{Backup: 1, At: time.Hour}} }, 4},
		"two processes":            {Failed, twoProcesses, 4},
		"durable attempts":         {Failed, all(twoProcesses, func(h *History) { h.Groups[0].DurableAttempts = true }), 2},
		"a copy":                   {Failed, twoSends, 3},
		"a spare":                  {Failed, spare, 2},
		"a spare without a record": {Failed, all(spare, publishedAt(0)), 2},
		"a copy without a record":  {Failed, all(twoSends, publishedAt(0)), 5},
		"a lease in virtual time":  {Failed, lostLease, 2},
		"a lease in real time":     {Failed, all(lostLease, realTime), 3},
		"a batch of four":          {Failed, inBatch, 10},
		"a failure in the batch":   {Fine, all(inBatch, func(h *History) { h.failsAt(time.Minute, "p", "b", Failed).Batch = true }), 11},
		// Delays of 0.1, 0.2, 0.3 and 0.4 seconds lie between five calls.
		"Unavailable":               {Unavailable, nothing, 2 + 5},
		"Unavailable without order": {Unavailable, unordered, 2 + 5},
		"an outage":                 {Down, all(outageWait(time.Hour), othersFail(4)), 2 + 5},
		"an outage of four keys":    {Down, all(outageWait(time.Hour), othersFail(3)), 2},
		"an outage that counts":     {Down, othersFail(4), 2},
	} {
		t.Run(name, func(t *testing.T) {
			wantLimit(t, "more calls than attempts and excuses", c.most, func(h *History, n int) {
				for i := range n {
					h.failsAt(spread(i, n), "p", "a", c.result)
				}
				c.cause(h)
			})
		})
	}
}

func TestOnlyACopyGoesOnAfterALetterInATopic(t *testing.T) {
	t.Parallel()
	for copies := range 2 {
		wantLimit(t, "went on after its letter was published", copies, func(h *History, letters int) {
			h.Sends = slices.Repeat([]Send{{21, "a"}}, 1+copies)
			for i := range letters {
				h.failsAt(Time(i)*time.Second, "p", "a", Permanent)
				publishedAt(Time(i) * time.Second)(h)
			}
			h.failsAt(time.Minute, "p", "a", Fine)
		})
	}
}

func TestCallsOfAKeyInAnOutageDoNotGrowWithItsEvents(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		cause change
		most  int
	}{
		"in order":      {nothing, 2 * 5},
		"without order": {unordered, 9 + 8}, // each event has its own delays; four calls fit into less than a second
	} {
		t.Run(name, func(t *testing.T) {
			wantLimit(t, "calls of a key in an outage grow with its events", c.most, func(h *History, n int) {
				for i := range n {
					h.failsAt(spread(i, n), "p", []string{"a", "b"}[i%2], Unavailable)
				}
				c.cause(h)
			})
		})
	}
}

func TestOnlyProbesCallInAnOutage(t *testing.T) {
	t.Parallel()
	const probes = 3 * 11 // in a second: at once, and after 1, 2, 4 … 512 milliseconds
	// Five keys stop the subscription. Then n events of one more key are called once each, which may have passed the
	// breaker once, and may move into the inbox once.
	outage := func(h *History, n int) {
		for i := range 5 + n {
			id, at := fmt.Sprint("e", i), time.Minute-time.Millisecond+Time(i)
			if i >= 5 {
				at = spread(i-5, n)
			}
			h.write(25, Event{Name: id, ID: id}).Key = fmt.Sprint(min(i, 5))
			h.failsAt(at, "p", id, Unavailable)
		}
	}
	const rule = "more calls in an outage than probes"
	wantLimit(t, rule, probes+2, outage)
	wantLimit(t, rule, probes+2, func(h *History, n int) { outage(h, n); realTime(h) })
	wantLimit(t, rule, probes+2, func(h *History, n int) { outage(h, n); unordered(h) })
	for name, excuse := range map[string]change{
		"four keys":                  func(h *History) { h.Tries = h.Tries[2:] },
		"a success":                  func(h *History) { h.failsAt(time.Minute+time.Millisecond, "p", "a", Fine) },
		"the end of the outage wait": outageWait(time.Millisecond),
	} {
		h := good()
		outage(h, 100)
		if excuse(h); slices.ContainsFunc(Check(h), func(v Violation) bool { return v.Rule == rule }) {
			t.Errorf("%s: found a violation", name)
		}
	}
}

func TestEventsAreHandledInTimeWhenAllWorksAgain(t *testing.T) {
	t.Parallel()
	const rule = "waits although all works again"
	// All works from second 10 on. The limit is two minutes, and half a second for the attempt of b.
	late := func(h *History, second int) {
		h.Recovered = 10 * time.Second
		h.failsAt(Time(second)*time.Second, "p", "b", Fine)
	}
	for name, c := range map[string]struct {
		cause change
		most  int
	}{
		"none":                {nothing, 130},
		"a crash":             {func(h *History) { h.Disturbances = []Disturbance{{At: 20 * time.Second}} }, 140},
		"an order":            {func(h *History) { h.Orders = []Order{{Group: "g", ID: "a", End: 20 * time.Second}} }, 140},
		"a failure":           {func(h *History) { h.failsAt(20*time.Second, "p", "a", Failed) }, 141},
		"a permanent failure": {func(h *History) { h.failsAt(20*time.Second, "p", "a", Permanent) }, 131},
		"a filtered event":    {func(h *History) { h.Exits = []Exit{{At: time.Minute, Group: "g", ID: "a", Status: Filtered}} }, 131},
	} {
		t.Run(name, func(t *testing.T) {
			wantLimit(t, rule, c.most, func(h *History, second int) {
				late(h, second)
				if c.cause(h); c.most%10 == 1 { // the limit is a whole second
					h.Calls[0].Begin -= time.Millisecond
					h.Tries[0].Begin -= time.Millisecond
				}
			})
		})
	}
	t.Run("in real time only pulses count", func(t *testing.T) {
		wantLimit(t, rule, 482, func(h *History, pulses int) {
			late(h, 3600)
			realTime(h)
			for i := range pulses {
				h.Pulses = append(h.Pulses, time.Minute+Time(i))
			}
		})
	})
}

func TestAnEventMayEndWithoutARecord(t *testing.T) {
	t.Parallel()
	for _, status := range []Status{Filtered, Published} {
		h := good()
		h.applies("b")
		if h.Exits = []Exit{{Group: "g", ID: "a", Status: status}}; Check(h) != nil {
			t.Errorf("%s: found %v", status, Check(h))
		}
	}
}

func TestOnlyATransportWithoutOrderMayReorder(t *testing.T) {
	t.Parallel()
	h := good()
	all(unordered, applies("b", "a"))(h)
	if found := Check(h); found != nil {
		t.Errorf("found %v", found)
	}
	if versions(1, 2)(h); Check(h) == nil {
		t.Error("an older version was applied after a newer one, and nothing is found")
	}
}
