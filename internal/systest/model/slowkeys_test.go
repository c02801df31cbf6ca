package model

import (
	"slices"
	"testing"
	"time"
)

func TestSlowKeyMustNotDelayOtherKeys(t *testing.T) {
	t.Parallel()
	for finished, want := range map[Time]bool{time.Second: false, time.Minute: true} {
		h := good()
		h.Virtual, h.SlowKeys = true, []SlowKey{{Others: []string{"a"}}}
		h.Tries = []Try{{Begin: 30, At: finished, Group: "g", ID: "a", Result: Fine}}
		if got := slices.ContainsFunc(Check(h), func(v Violation) bool { return v.Rule == "delayed by a slow key" }); got != want {
			t.Errorf("finished after %v: violation is %t, want %t", finished, got, want)
		}
	}
}
