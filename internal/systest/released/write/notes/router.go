package notes

import (
	"github.com/ThreeDotsLabs/watermill/components/cqrs"
	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/transport"
)

// Shared is a topic whose messages Watermill's package cqrs can read.
var Shared = event.NewTopic("shared", Note{}).WithCQRS(cqrs.JSONMarshaler{})

// Receipt is the message that a router's handler returns for an event. Its header and its payload
// are not text.
func Receipt(id string) *message.Message {
	msg := message.NewMessage("receipt-"+id, []byte{0, 255, 1})
	msg.Metadata["signature"] = "\xff\x00"
	return msg
}

// AddHandler adds a handler of [Shared] to a plain router. On the broker its name is its group.
func AddHandler(r *message.Router, broker transport.Transport, name string, out message.Publisher, handle message.HandlerFunc) error {
	sub, err := broker.Subscriber(transport.SubscriberConfig{Group: name})
	if err == nil {
		r.AddHandler(name, Shared.Name(), sub, "receipts", out, handle)
	}
	return err
}
