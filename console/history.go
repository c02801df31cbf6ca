package console

import (
	"github.com/seambus/seambus/internal/events/fate"
	"github.com/seambus/seambus/internal/ops/trail"
)

// shownStep is a step of an event's history.
type shownStep struct {
	*trail.Step

	// Repeats is true if the step is an attempt with the same error as the group's previous one.
	Repeats bool
}

func shownSteps(steps []trail.Step) []shownStep {
	all := make([]shownStep, len(steps))
	previous := make(map[string][2]string)
	for i := range steps {
		all[i].Step = &steps[i]
		if f := steps[i].Attempt; f != nil {
			where, failure := steps[i].Where(), [2]string{f.Class, f.Reason}
			all[i].Repeats = previous[where] == failure
			previous[where] = failure
		}
	}
	return all
}

// stateTone returns the colour of an answer.
func stateTone(s fate.State) string {
	tones := map[fate.State]string{
		fate.Applied: "good", fate.Ignored: "good",
		fate.NotDue: "warn", fate.Unpublished: "warn", fate.OnItsWay: "warn",
		fate.Stored: "bad", fate.Missing: "bad",
	}
	if tone, ok := tones[s]; ok {
		return tone
	}
	return "unsure"
}
