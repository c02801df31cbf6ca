package model

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestRulesAboutErasures(t *testing.T) {
	erases := func(unhandled bool, kept ...string) change {
		return func(h *History) {
			h.Erasures = []Erasure{{Begin: 50, End: 51, Key: "k", Complete: kept == nil, Unhandled: unhandled, Erased: []string{"a"}, Kept: kept, Groups: []string{"g"}}}
		}
	}
	stores := func(id string) change { return func(h *History) { h.End.Stored = []string{id} } }
	dropped := all(applies("b"), is("a", Dropped))
	for want, history := range map[string]change{
		"":                                      all(dropped, erases(true)),
		"dropped without a reason":              all(dropped, erases(false)),
		"erasure kept events against the order": all(dropped, erases(true, "b")),
		"erasure missed an event":               all(dropped, erases(true), stores("b")),
		"erased content is in the outbox":       all(dropped, erases(true), stores("a")),
		"erased event came back":                erases(true),
		"erased without a record":               all(applies("b"), erases(true)),
	} {
		h := good()
		history(h)
		var got []string
		for _, v := range Check(h) {
			got = append(got, v.Rule)
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestCopyOfAnErasedEventMayWaitBehindABackfillButNotFollowIt(t *testing.T) {
	erased := func(h *History) {
		h.Erasures = []Erasure{{Begin: 50, End: 51, Key: "k", Complete: true, Erased: []string{"a"}}}
	}
	backfilled := func(h *History) { h.Groups[0].From = 1 }
	waits := all(applies("b"), is("a", Waiting))
	for name, c := range map[string]struct {
		history change
		want    string
	}{
		"waits":       {all(backfilled, erased, waits), ""},
		"follows":     {all(backfilled, erased, applies("b", "a")), "applied out of order"},
		"dead":        {all(backfilled, erased, applies("b"), is("a", Dead)), "held key went on"},
		"not erased":  {all(backfilled, waits), "held key went on"},
		"no backfill": {all(erased, waits), "held key went on"},
	} {
		h, got := good(), ""
		all(holds, c.history)(h)
		for _, v := range Check(h) {
			if v.Promise == InOrder {
				got += v.Rule
			}
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAPartlyErasedEventExcusesOnlyThePlaceThatTheReportNames(t *testing.T) {
	t.Parallel()
	stale := all(versions(1, 2), applies("b"), is("a", Dropped))
	forgetful := func(h *History) { // has applied both events, and deleted their ids
		h.Groups = append(h.Groups, Group{Name: "other", KeepsIDs: 1})
		h.End.Effects = append(h.End.Effects, Effect{30, "other", "a"}, Effect{31, "other", "b"})
	}
	partly := func(places ...Place) change {
		return func(h *History) { h.Erasures = []Erasure{{Begin: 50, End: 51, Kept: ids("a"), Partly: places}} }
	}
	backfilled := func(h *History) { h.Groups[0].From = 1 }
	checkCases(t, map[string]ruleCase{
		"in this group":        {all(stale, forgetful, partly(Place{"g", "a"})), ""},
		"nowhere":              {all(stale, forgetful, partly()), "stale event not kept"},
		"in another group":     {all(stale, forgetful, partly(Place{"other", "a"})), "stale event not kept"},
		"in the outbox":        {all(stale, forgetful, partly(Place{ID: "a"})), "stale event not kept"},
		"no id was deleted":    {all(stale, partly(Place{"g", "a"})), "event is partly erased without a reason"},
		"no record":            {all(applies("b"), forgetful, partly(Place{"g", "a"})), "lost"},
		"not in the backfill":  {all(applies("b"), backfilled, forgetful, partly(Place{ID: "a"})), ""},
		"lost by the backfill": {all(applies("b"), backfilled, forgetful, partly(Place{"other", "a"})), "lost"},
	})
}

func TestAnErasureIsCompleteExactlyIfNothingIsLeft(t *testing.T) {
	t.Parallel()
	erases := func(e Erasure) change {
		e.Begin, e.End, e.Key = 150, 151, "k"
		return func(h *History) { h.Erasures = []Erasure{e} }
	}
	step := func(at Time) change {
		return func(h *History) {
			h.Sagas = []Saga{{ID: "k", Events: []SagaEvent{{Name: "s", Starts: true}}, Steps: []SagaStep{{At: at, Event: "s"}}, FollowUps: 1}}
		}
	}
	checkCases(t, map[string]ruleCase{
		"complete":            {erases(Erasure{Complete: true}), ""},
		"kept":                {erases(Erasure{Kept: ids("a")}), ""},
		"complete but kept":   {erases(Erasure{Complete: true, Kept: ids("a")}), "complete erasure has kept events"},
		"complete but found":  {erases(Erasure{Complete: true, Left: ids("parked.payload")}), "complete erasure has left content"},
		"doubts":              {erases(Erasure{Doubts: ids("why")}), "erasure is not complete without a reason"},
		"new instance":        {all(step(160), erases(Erasure{Complete: true, Instance: true})), ""},
		"old instance":        {all(step(140), erases(Erasure{Complete: true, Instance: true})), "erased step is in a saga"},
		"erased event's step": {all(step(160), erases(Erasure{Complete: true, Erased: ids("s")})), "erased step is in a saga"},
	})
}

// A copy that arrives after both retentions is a new event, and begins with the first attempt.
func TestAttemptsBeginAgainOnlyAfterAnErasedEventIsForgotten(t *testing.T) {
	for _, c := range []struct {
		keeps, erasedAt Time
		blamed          bool
	}{
		{keeps: time.Second, erasedAt: 50},
		{keeps: time.Minute, erasedAt: 50, blamed: true},
		{keeps: time.Second, erasedAt: 10, blamed: true},
		{erasedAt: 50, blamed: true},
	} {
		h := good()
		delayed(4*time.Second, 1)(h)
		h.Groups[0].KeepsIDs, h.Groups[0].KeepsDiscarded = c.keeps, c.keeps
		h.Erasures = []Erasure{{Begin: c.erasedAt, End: c.erasedAt + 1, Key: "k", Unhandled: true, Erased: []string{"a"}, Groups: []string{"g"}}}
		if blamed := slices.ContainsFunc(Check(h), func(v Violation) bool { return v.Rule == "attempts not carried over" }); blamed != c.blamed {
			t.Errorf("%+v: blamed is %t", c, blamed)
		}
	}
}

func TestAnErasureWaitsForARelayOnlyAfterItHasErasedAnUnhandledEvent(t *testing.T) {
	t.Parallel()
	const rule = "erasure is not complete without a reason"
	first := Erasure{Begin: 50, End: 51, Unhandled: true, AwaitsRelay: true, Erased: ids("a")}
	then := func(at Time, id string, awaits bool) change {
		return all(applies("b"), is("a", Dropped), func(h *History) {
			h.Erasures = []Erasure{first, {Begin: at, End: at + 1, AwaitsRelay: awaits, Erased: ids(id)}}
		})
	}
	checkCases(t, map[string]ruleCase{
		"within a minute": {then(time.Minute, "a", true), ""},
		"after a minute":  {then(time.Minute+51, "a", true), rule},
		"another event":   {then(200, "b", true), rule},
		"another doubt":   {then(200, "a", false), rule},
	})
}

func TestACopyWithoutItsPayloadIsADeadLetterOnlyIfItIsNewToTheGroup(t *testing.T) {
	t.Parallel()
	const both = "dead letter without its type; given up with attempts left"
	letter := all(deadA, call("b", 1, Fine), func(h *History) { h.Writes[0].Events[0].Type = "paid" })
	erased := func(at Time, groups ...string) change {
		return func(h *History) {
			h.Erasures = []Erasure{{Begin: at, End: at + 1, Key: "k", Complete: true, Erased: ids("a"), Groups: groups}}
		}
	}
	tried := func(deleted bool) change {
		return func(h *History) {
			h.Tries = []Try{{At: 90, Group: "g", ID: "a", Result: Failed, PayloadDeleted: deleted}}
		}
	}
	keepsIDs := func(d Time) change {
		return func(h *History) { h.Groups[0].KeepsIDs, h.End.Records = d, h.End.Records[1:] }
	}
	checkCases(t, map[string]ruleCase{
		"the ID has expired":   {all(letter, erased(50, "g"), tried(true), keepsIDs(10)), ""},
		"the group is newer":   {all(letter, erased(50), tried(true)), ""},
		"the ID is still kept": {all(letter, erased(50, "g"), tried(true)), both + "; erased event came back"},
		"the payload exists":   {all(letter, erased(50), tried(false)), both},
		"erased later":         {all(letter, erased(95), tried(true)), both},
		"not erased":           {all(letter, tried(true), keepsIDs(10)), both},
	})
}
