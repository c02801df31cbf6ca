package console

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTimesAreRoundedAndOverdueOnesAreInThePast(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for in, want := range map[time.Duration]string{
			47*time.Hour - time.Second: "in 47 hours", 95 * time.Hour: "in 4 days", 24 * time.Hour: "in 1 day", 119 * time.Minute: "in 2 hours",
			90 * time.Minute: "in 90 minutes", 119 * time.Second: "in 119 seconds", 0: "now", -2 * time.Minute: "2 minutes ago",
		} {
			if got := due(time.Now().Add(in)); got != want {
				t.Errorf("%v: got %q, want %q", in, got, want)
			}
		}
	})
}
