package model

import (
	"slices"
	"testing"
)

func TestEachRuleOfSagasCanBeBroken(t *testing.T) {
	t.Parallel()
	for rule, change := range map[string]func(*Saga){
		"":                                   func(*Saga) {},
		"saga has lost or repeated an event": func(s *Saga) { s.Skipped = nil },
		"saga's state and events differ":     func(s *Saga) { s.FollowUps++ },
		"event waits for a saga that has started":        func(s *Saga) { s.Early, s.Skipped = s.Skipped, nil },
		"saga's step is on the wrong side of the end":    func(s *Saga) { s.Events[0].Finishes = true },
		"moved or cancelled deadline reached the saga":   func(s *Saga) { s.Events[0].Due = 9 },
		"saga's step came before the start":              func(s *Saga) { s.Events[0].Starts = false },
		"saga got a topic's events out of order":         func(s *Saga) { slices.Reverse(s.Events) },
		"open saga has skipped an event":                 func(s *Saga) { s.Events[1].Finishes = false },
		"saga's deadline overtook an earlier event":      func(s *Saga) { s.Events[1].Known = 1 },
		"event overtook an earlier deadline of its saga": func(s *Saga) { s.Events[1].Earliest, s.Steps = 3, slices.Delete(s.Steps, 1, 2) },
		"deadline never reached the saga":                func(s *Saga) { s.Steps = s.Steps[:1] },
	} {
		s := Saga{
			Events: []SagaEvent{{Name: "a", Starts: true, Due: 2}, {Name: "b", Finishes: true}, {Name: "c"}},
			Steps:  []SagaStep{{At: 1, Event: "a"}, {At: 3}, {At: 4, Event: "b"}}, FollowUps: 3, Skipped: []string{"c"},
		}
		change(&s)
		found := Check(&History{Sagas: []Saga{s}})
		if rule == "" && found != nil || rule != "" && !slices.ContainsFunc(found, func(v Violation) bool { return v.Rule == rule }) {
			t.Errorf("want %q, found %v", rule, found)
		}
	}
}
