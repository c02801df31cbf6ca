package swap

import (
	"context"
	"testing"
	"time"

	"github.com/seambus/seambus/transport"
)

type inspected struct {
	transport.Transport

	state transport.GroupState
}

func (i inspected) Inspect(context.Context, string, string) (transport.GroupState, error) {
	return i.state, nil
}

func TestAgeOnOneBrokerDoesNotHideMessagesOfUnknownAgeOnTheOther(t *testing.T) {
	t.Parallel()
	young := inspected{state: transport.GroupState{Lag: 1, Oldest: time.Second}}
	for lag, want := range map[int64]time.Duration{0: time.Second, 3: -1} {
		opaque := inspected{state: transport.GroupState{Lag: lag, Oldest: -1}}
		for _, p := range []pair{{young, opaque}, {opaque, young}} {
			if got, err := p.Inspect(t.Context(), "orders", "billing"); err != nil || got.Oldest != want {
				t.Errorf("beside %d messages of unknown age, the age is %v (%v), want %v", lag, got.Oldest, err, want)
			}
		}
	}
}
