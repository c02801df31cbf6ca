package model

import (
	"testing"
	"time"
)

func TestAnEventThatSharesItsIDMayBeADeadLetterButNotLost(t *testing.T) {
	t.Parallel()
	const early = "given up with attempts left"
	shared := func(h *History) {
		h.Writes[1].Key = "other"
		h.Writes[0].Events[0].SharedID, h.Writes[1].Events[0].SharedID = "x", "x"
	}
	secondIsDead := all(applies("a"), call("a", 1, Fine), unreadLetter("b"))
	refused := func(h *History) {
		h.Tries = append(h.Tries, Try{Group: "g", ID: "b", Result: Failed, IDTaken: true})
	}
	twoAttempts := func(h *History) { h.End.Records[len(h.End.Records)-1].Attempts = 2 }
	checkCases(t, map[string]ruleCase{
		"refused twice": {all(shared, secondIsDead, refused, refused, twoAttempts), ""},
		"counted twice": {all(shared, secondIsDead, refused, twoAttempts), "attempt counted without a failure"},
		"dead letter":   {all(shared, secondIsDead), ""},
		"its own ID":    {secondIsDead, early},
		"dropped":       {all(shared, applies("a")), "lost"},
		"both are dead": {all(shared, applies(), call("c", 1, Fine), unreadLetter("a"), unreadLetter("b")), early + "; " + early},
	})
}

func TestOnlyARedriveAfterAnIDCollisionEndsADelay(t *testing.T) {
	t.Parallel()
	const both = "tried before the end of its delay; attempts not carried over"
	shared := all(call("b", 1, Fine), func(h *History) {
		h.Writes[1].Key = "other"
		h.Writes[0].Events[0].SharedID, h.Writes[1].Events[0].SharedID = "x", "x"
	})
	refusedAt := func(at Time) change {
		return func(h *History) {
			h.Tries = append(h.Tries, Try{At: at, Group: "g", ID: "a", Result: Failed, IDTaken: true})
		}
	}
	early := delayed(time.Second, 1) // the first call ends at 40, and an order is at 50
	checkCases(t, map[string]ruleCase{
		"refused and redriven":    {all(early, shared, refusedAt(45), order(Redrive)), ""},
		"not redriven":            {all(early, shared, refusedAt(45)), both},
		"not refused":             {all(early, shared, order(Redrive)), both},
		"refused before the call": {all(early, shared, refusedAt(20), order(Redrive)), both},
		"refused after the order": {all(early, shared, refusedAt(60), order(Redrive)), both},
	})
}

func TestTheIdempotencyKeyChangesExactlyWhenADerivedIDIsRedriven(t *testing.T) {
	t.Parallel()
	const (
		original, derived   = "g:crm:x", "g:crm:x#key1"
		changed, notDerived = "idempotency key is empty or has changed", "idempotency key does not contain the derived ID"
	)
	shared := func(h *History) {
		h.Writes[1].Key = "other"
		h.Writes[0].Events[0].SharedID, h.Writes[1].Events[0].SharedID = "x", "x"
	}
	taken := all(shared, call("b", 1, Fine))
	// attempt adds an attempt of a whose first step begins at step, and is interrupted.
	attempt := func(begin, step Time, key string) change {
		return func(h *History) {
			steps := []Step{{Begin: step, End: step + 1, IdempotencyKey: key, Result: Interrupted}}
			h.Tries = append(h.Tries, Try{Begin: begin, At: step + 2, Group: "g", ID: "a", Result: Failed, Steps: steps})
		}
	}
	before := func(key string) change { return attempt(40, 41, key) }
	after := func(key string) change { return attempt(60, 61, key) }
	later := func(key string) change { return attempt(70, 71, key) }
	redrive := func(action Action, derivedID string) change { // from 50 to 51
		return all(order(action), func(h *History) { h.Orders[len(h.Orders)-1].DerivedID = derivedID })
	}
	redriven := all(taken, redrive(Redrive, "x#key1"))
	checkCases(t, map[string]ruleCase{
		"derived":                  {all(redriven, before(original), after(derived), later(derived)), ""},
		"derived, out of order":    {all(taken, redrive(RedriveOutOfOrder, "x#key1"), before(original), after(derived)), ""},
		"derived, first call":      {all(redriven, after(derived)), ""},
		"older attempt still runs": {all(redriven, after(derived), attempt(40, 65, original)), ""},
		"original kept":            {all(redriven, before(original), after(original)), notDerived},
		"original, first call":     {all(redriven, after(original)), notDerived},
		"original returns":         {all(redriven, after(derived), later(original)), notDerived},
		"empty":                    {all(redriven, after("")), notDerived},
		"another derived ID":       {all(redriven, after(derived), later("g:crm:x#key2")), notDerived},
		"more than the ID changes": {all(redriven, before(original), after("h:crm:x#key1")), changed},
		"derived key changes":      {all(redriven, after(derived), later("h:crm:x#key1")), changed},
		"derived too early":        {all(redriven, before(derived), after(derived)), changed},
		"no redrive":               {all(taken, before(original), after(derived)), changed},
		"ordinary redrive":         {all(taken, redrive(Redrive, ""), before(original), after(original)), ""},
		"ordinary redrive changes": {all(taken, redrive(Redrive, ""), before(original), after(derived)), changed},
		"ID is not shared":         {all(redrive(Redrive, "x#key1"), before(original), after(derived)), changed},
	})
}
