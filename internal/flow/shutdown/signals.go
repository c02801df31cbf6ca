package shutdown

import (
	"os"
	"time"
)

// SameSignal is the time in which further signals count as the first one. GNU timeout sends its
// signal twice: to the process, and to its group.
const SameSignal = 500 * time.Millisecond

// AwaitSignals calls first at the first signal, and returns the second one. It returns nil if
// signals is closed earlier.
func AwaitSignals(signals <-chan os.Signal, first func()) (second os.Signal) {
	if _, ok := <-signals; !ok {
		return nil
	}
	began := time.Now()
	first()
	for s := range signals {
		if time.Since(began) >= SameSignal {
			return s
		}
	}
	return nil
}
