package doctest_test

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/outbox"
)

type RoomBooked struct{ Room string }

func (RoomBooked) EventType() string      { return "room.booked" }
func (e RoomBooked) PartitionKey() string { return e.Room }

type CleaningOrdered struct{ Room string }

func (CleaningOrdered) EventType() string      { return "cleaning.ordered" }
func (e CleaningOrdered) PartitionKey() string { return e.Room }

var (
	bookings  = event.NewTopic("bookings", RoomBooked{})
	cleanings = event.NewTopic("cleanings", CleaningOrdered{})
)

// Hotel has a handler that causes another event.
type Hotel struct{ box *outbox.Outbox }

// Before: the router publishes the result.
func orderCleaning(msg *message.Message) ([]*message.Message, error) {
	return []*message.Message{message.NewMessage(watermill.NewUUID(), msg.Payload)}, nil
}

// After: the new event commits with the handler's transaction.
func (h Hotel) OrderCleaning(ctx context.Context, e RoomBooked) error {
	return h.box.Record(ctx, inbox.Tx(ctx), cleanings, CleaningOrdered{Room: e.Room})
}

func TestHandlerRecordsOnceWhatItReturnedBefore(t *testing.T) {
	t.Parallel()
	var before message.HandlerFunc = orderCleaning
	if returned, err := before(message.NewMessage("1", []byte(`{"Room":"12"}`))); err != nil || len(returned) != 1 {
		t.Errorf("the old handler returns %d messages (%v), want 1", len(returned), err)
	}
	synctest.Test(t, func(t *testing.T) {
		k := bustest.New(t)
		bus.Handle(k.Bus(), bookings, "cleaning", Hotel{box: k.Outbox()}.OrderCleaning)
		k.Start()
		k.FailAttempt(1, nil)
		k.Duplicate(1)
		k.Record(bookings, RoomBooked{Room: "12"})
		k.Settle()
		k.Retried().Want(1)
		k.Published().Topic("cleanings").Key("12").Want(1)
	})
}
