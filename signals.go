package seambus

import (
	"os"
	"os/signal"
	"sync"
	"syscall"
)

// The first signal.Notify of a process creates goroutines and channels that never end. They must not
// belong to the first caller: if that is a test in a testing/synctest bubble, the process crashes.
// SIGALRM has no effect in a Go program, so no signal is lost here.
func init() {
	unused := make(chan os.Signal, 1)
	signal.Notify(unused, syscall.SIGALRM)
	signal.Stop(unused)
}

// notify calls first at the first SIGTERM or SIGINT. The second one ends the process. notify does this
// itself, because another signal.Notify of the program would prevent the default action.
func (a App) notify(first func()) (release func()) {
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	var waiting sync.WaitGroup
	waiting.Go(func() {
		if _, ok := <-signals; ok {
			first()
		}
		if second, ok := (<-signals).(syscall.Signal); ok {
			a.Logger().Warn("second signal, process ends at once", "signal", second.String())
			os.Exit(128 + int(second)) // the code with which a shell reports the signal
		}
	})
	return func() {
		signal.Stop(signals)
		close(signals)
		waiting.Wait()
	}
}
