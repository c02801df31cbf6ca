package failover

import "testing"

func TestOnlyACleanRestartKeepsAllCommits(t *testing.T) {
	t.Parallel()
	const second = 1_000_000
	before := sighting{server: 100 * second, at: 500*second + 300, statsReset: 7}
	for name, c := range map[string]struct {
		started, statsReset, checkpoint int64
		clean                           bool
	}{
		"clean restart":                      {510, 7, 505, true},
		"clean restart within a second":      {501, 7, 500, true},
		"crash, or restore of a snapshot":    {510, 8, 510, false},
		"older copy of the stopped server":   {510, 7, 99, false},
		"standby that has run before":        {200, 7, 505, false},
		"a later checkpoint hides the first": {510, 7, 810, false},
		"checkpoint is unknown":              {510, 7, 0, false},
	} {
		now := sighting{server: c.started * second, at: 900 * second, statsReset: c.statsReset}
		if got := now.followsCleanly(before, c.checkpoint*second); got != c.clean {
			t.Errorf("%s: clean is %t, want %t", name, got, c.clean)
		}
	}
}
