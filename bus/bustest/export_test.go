package bustest

import (
	"testing"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

// Wire returns t as a kit uses it, with the journal and the faults, but without the rest of a kit.
func Wire(t *memory.Transport) transport.Transport {
	return &wire{Transport: t, kit: &Kit{changed: make(chan struct{}, 1), seen: newJournal()}}
}

// Unwire returns the memory transport behind it.
func Unwire(t transport.Transport) *memory.Transport { return t.(*wire).Transport }

// Outcome is the outcome of a rehearsal.
type Outcome struct{ *aftermath }

// Rehearse runs a scenario with a crash at p. If p is empty, nothing crashes.
func Rehearse(t *testing.T, p Point, scenario func(*testing.T, *Kit), opts ...Option) Outcome {
	t.Helper()
	return Outcome{rehearse(t, p, scenario, opts)}
}

// Check reports to tb each difference from an undisturbed run.
func (o Outcome) Check(tb testing.TB, calm Outcome) { o.check(tb, calm.aftermath) }

// Swap exchanges two acknowledgements in the journal.
func (o Outcome) Swap(i, j int) { o.acked[i], o.acked[j] = o.acked[j], o.acked[i] }

// Forget removes an acknowledgement from the journal.
func (o Outcome) Forget(i int) { o.acked = append(o.acked[:i:i], o.acked[i+1:]...) }

// Repeat counts every effect once more in the journal.
func (o Outcome) Repeat() {
	for e := range o.effects {
		o.effects[e]++
	}
}

const UpdateContracts = updateContracts

var Points = allPoints
