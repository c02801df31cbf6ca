package model

import "testing"

func TestAnEventThatSharesItsIDMayBeADeadLetterButNotLost(t *testing.T) {
	t.Parallel()
	const early = "given up with attempts left"
	shared := func(h *History) {
		h.Writes[1].Key = "other"
		h.Writes[0].Events[0].SharedID, h.Writes[1].Events[0].SharedID = "x", "x"
	}
	secondIsDead := all(applies("a"), call("a", 1, Fine), unreadLetter("b"))
	checkCases(t, map[string]ruleCase{
		"dead letter":   {all(shared, secondIsDead), ""},
		"its own ID":    {secondIsDead, early},
		"dropped":       {all(shared, applies("a")), "lost"},
		"both are dead": {all(shared, applies(), call("c", 1, Fine), unreadLetter("a"), unreadLetter("b")), early + "; " + early},
	})
}
