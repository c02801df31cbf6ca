package broker

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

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
		for _, p := range []Transport{{young, opaque}, {opaque, young}} {
			if got, err := p.Inspect(t.Context(), "orders", "billing"); err != nil || got.Oldest != want {
				t.Errorf("beside %d messages of unknown age, the age is %v (%v), want %v", lag, got.Oldest, err, want)
			}
		}
	}
}

type peeking struct{ Settings }

func (peeking) Peek(context.Context, string, string, func(*message.Message)) error { return nil }
func (peeking) Lag(context.Context, string, string) (int64, error)                 { return 0, nil }

// Otherwise verify would call the events on that broker lost, and a saga's deadline could overtake them.
func TestABrokerOfAChangeThatCannotBeAskedDoesNotCountAsEmpty(t *testing.T) {
	t.Parallel()
	for _, both := range []Transport{{peeking{}, Settings{}}, {Settings{}, peeking{}}} {
		if err := both.Peek(t.Context(), "orders", "billing", nil); !both.Can(Peek) || !errors.Is(err, errors.ErrUnsupported) {
			t.Errorf("Can(Peek) is %t, and Peek returns %v", both.Can(Peek), err)
		}
		if _, err := both.Lag(t.Context(), "orders", "billing"); !both.Can(Lag) || !errors.Is(err, errors.ErrUnsupported) {
			t.Errorf("Can(Lag) is %t, and Lag returns %v", both.Can(Lag), err)
		}
	}
}
