package shutdown_test

import (
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/flow/shutdown"
)

func TestTwoSignalsWithinAMomentCountAsOne(t *testing.T) {
	t.Parallel()
	for gap, want := range map[time.Duration]os.Signal{0: nil, 499 * time.Millisecond: nil, 500 * time.Millisecond: os.Interrupt} {
		synctest.Test(t, func(t *testing.T) {
			signals, stops := make(chan os.Signal), 0
			go func() {
				defer close(signals)
				<-time.After(time.Hour)
				signals <- syscall.SIGTERM
				<-time.After(gap)
				signals <- os.Interrupt
			}()
			if got := shutdown.AwaitSignals(signals, func() { stops++ }); got != want || stops != 1 {
				t.Errorf("after %v: %d stops and the second signal %v, want 1 and %v", gap, stops, got, want)
			}
		})
	}
}
