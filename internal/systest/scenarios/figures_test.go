package scenarios_test

import (
	"fmt"
	"time"
)

// An answer is stale if its price was replaced this long before the request.
const staleAfter = 3 * time.Second

// rolloutFigures is what the customers of a rollout have seen. It is not safe for concurrent use.
type rolloutFigures struct {
	recorded                 []time.Time // by number, of the parcel and of the change of the price
	called                   []bool
	repeated, stale, answers int
	longestWait              time.Duration
}

// order returns the number of the next order.
func (f *rolloutFigures) order() int {
	f.recorded, f.called = append(f.recorded, time.Now()), append(f.called, false)
	return len(f.recorded) - 1
}

func (f *rolloutFigures) call(number int) {
	if f.called[number] {
		f.repeated++
		return
	}
	f.called[number], f.longestWait = true, max(f.longestWait, time.Since(f.recorded[number]))
}

// answer notes the number of the price that a process has named.
func (f *rolloutFigures) answer(number int, asked time.Time) {
	if f.answers++; number+1 < len(f.recorded) && asked.Sub(f.recorded[number+1]) > staleAfter {
		f.stale++
	}
}

func (f *rolloutFigures) String() string {
	return fmt.Sprintf("%d of %d calls; %.0f s; %d of %d answers", f.repeated, len(f.recorded), f.longestWait.Seconds(), f.stale, f.answers)
}

// startStopwatch returns a function that reports the time since this call. Use it only for figures.
func startStopwatch() (elapsed func() time.Duration) {
	began := time.Now()
	return func() time.Duration { return time.Since(began) }
}
