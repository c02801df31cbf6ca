package dispatch

import (
	"context"
	"errors"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/flow/stopping"
	"github.com/seambus/seambus/transport"
)

func TestRecallEndsOnlyDeliveriesWhoseHandlersHaveNotBegun(t *testing.T) {
	t.Parallel()
	a := newAdmission(t.Context(), 0)
	deliver := func(recall *stopping.Recall) *message.Message {
		msg := message.NewMessage("", nil)
		msg.SetContext(context.WithValue(t.Context(), stopping.RecallKey{}, recall))
		a.enter(msg)
		return msg
	}
	var recalls [4]stopping.Recall
	recalls[0].Raise()
	early, waiting, running, other := deliver(&recalls[0]), deliver(&recalls[1]), deliver(&recalls[2]), deliver(&recalls[3])
	if err := a.begin([]*message.Message{running}, false); err != nil {
		t.Fatal(err)
	}
	recalls[1].Raise()
	recalls[2].Raise()
	for _, msg := range []*message.Message{early, waiting} {
		if cause := context.Cause(msg.Context()); !errors.Is(cause, transport.ErrLeaseLost) || a.begin([]*message.Message{other, msg}, false) == nil {
			t.Errorf("a recalled event has the cause %v, want ErrLeaseLost and no call of its batch", cause)
		}
	}
	if err := errors.Join(running.Context().Err(), a.begin([]*message.Message{other}, false)); err != nil {
		t.Errorf("a running handler or another partition is interrupted: %v", err)
	}
	if a.begin([]*message.Message{running}, false) == nil {
		t.Error("the handler of a recalled event may begin a second time")
	}
}
