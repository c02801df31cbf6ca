package model

import (
	"testing"
	"time"
)

func TestSuspectsMustRunConcurrentlyAfterOneHasSurvived(t *testing.T) {
	t.Parallel()
	for begin, violations := range map[Time]int{15 * time.Second: 0, 20 * time.Second: 1} {
		h := good()
		h.Slack, h.CrashLoops = 0, []CrashLoop{{Begin: 1, End: 10 * time.Second, Group: "g"}}
		h.Calls = []Call{
			{Begin: 2, End: 3, Group: "g", ID: "a", Result: Interrupted},
			{Begin: 2, End: 3, Group: "g", ID: "b", Result: Interrupted},
			{Begin: 11 * time.Second, End: 15 * time.Second, Group: "g", ID: "a", Result: Fine},
			{Begin: begin, End: begin + 4*time.Second, Group: "g", ID: "b", Result: Fine},
		}
		c := newChecker(h)
		if c.crashLoops(); len(c.found) != violations {
			t.Errorf("second call at %v: found %v, want %d violations", begin, c.found, violations)
		}
	}
}
