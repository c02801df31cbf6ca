package seambus

import (
	"os"
	"os/signal"
	"runtime"
	"sync"
	"syscall"

	"github.com/seambus/seambus/internal/flow/shutdown"
)

// startSignals makes the first call of signal.Notify in the process. That call creates goroutines and
// channels that never end. They must not belong to the caller of Run: in a test with testing/synctest
// the process would crash. A cleanup belongs to no caller, and the collection makes it run now.
var startSignals = sync.OnceFunc(func() {
	runtime.AddCleanup(new(*int), func(started chan struct{}) {
		unused := make(chan os.Signal, 1)
		signal.Notify(unused, syscall.SIGALRM) // Go ignores this signal, so none is lost here
		signal.Stop(unused)
		close(started)
	}, signalsStarted)
	runtime.GC()
	<-signalsStarted
})

var signalsStarted = make(chan struct{})

// notify calls first at the first SIGTERM or SIGINT. The second one ends the process. notify does this
// itself, because another signal.Notify of the program would prevent the default action.
func (a App) notify(first func()) (release func()) {
	startSignals()
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	var waiting sync.WaitGroup
	waiting.Go(func() {
		if second, ok := shutdown.AwaitSignals(signals, first).(syscall.Signal); ok {
			a.Logger().Warn("second signal received, exiting immediately", "signal", second.String())
			os.Exit(128 + int(second)) // the code with which a shell reports the signal
		}
	})
	return func() {
		signal.Stop(signals)
		close(signals)
		waiting.Wait()
	}
}
