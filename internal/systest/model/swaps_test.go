package model

import "testing"

func TestTheSecondTryOfAChangeOfBrokerAppliesNoOldCopy(t *testing.T) {
	t.Parallel()
	twice := all(applies("a", "b", "a"), forgetsIDs, func(h *History) { h.End.Effects[2].At = 300 })
	tries := func(at Time, parked ...string) change {
		return func(h *History) { h.SecondTries = []SecondTry{{at, parked}} }
	}
	resent := func(h *History) { h.Sends = []Send{{250, "a"}} }
	checkCases(t, map[string]ruleCase{
		"old copy":       {all(twice, tries(200)), "applied again by the second try of a change of broker"},
		"before the try": {all(twice, tries(400)), ""},
		"parked copy":    {all(twice, tries(200, "a")), ""},
		"new copy":       {all(twice, tries(200), resent), ""},
	})
}
