package rabbitmq

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"fmt"
	"maps"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/transport"
)

const (
	// uuidHeader is the header in which watermill-amqp stores a message's UUID.
	uuidHeader = "_watermill_message_uuid"
	// In these headers a quorum queue counts the earlier deliveries; the second is new in 4.3.
	deliveryCount = "x-delivery-count"
	acquiredCount = "x-acquired-count"
)

func encode(msg *message.Message) amqp.Publishing {
	headers := make(amqp.Table, len(msg.Metadata)+1)
	for name, value := range msg.Metadata {
		headers[name] = value
	}
	headers[uuidHeader] = msg.UUID
	return amqp.Publishing{Headers: headers, Body: msg.Payload, DeliveryMode: amqp.Persistent}
}

// checkMetadata refuses names that would not arrive, or would close the channel for other messages too.
func checkMetadata(msg *message.Message) error {
	for name := range msg.Metadata {
		switch {
		case name == uuidHeader, name == "CC", name == "BCC":
			return fmt.Errorf("%w: metadata %q is reserved on RabbitMQ: use another name", transport.ErrRefused, name)
		case len(name) > maxName:
			return &transport.LimitError{ID: msg.UUID, Limit: "bytes in a name of metadata", Max: maxName, Got: len(name)}
		}
	}
	return nil
}

// checkHeaders refuses headers that do not fit into one frame, because the broker would close the
// connection. A frameSize of zero is no limit.
func checkHeaders(msg amqp.Publishing, frameSize int) error {
	const eachHeader, reserve = 6, 1024 // the broker adds headers at a delivery
	size := 0
	for name, value := range msg.Headers {
		size += eachHeader + len(name) + len(value.(string))
	}
	if frameSize > 0 && size > frameSize-reserve {
		return &transport.LimitError{ID: msg.Headers[uuidHeader].(string), Limit: "header bytes", Max: frameSize - reserve, Got: size}
	}
	return nil
}

// decode accepts any message. Numbers, booleans and times become text. Lists and tables are left out.
func decode(d *amqp.Delivery) (msg *message.Message, earlierDeliveries int) {
	metadata := make(message.Metadata, len(d.Headers))
	for name, value := range d.Headers {
		switch value := value.(type) {
		case string:
			metadata[name] = value
		case []byte:
			metadata[name] = string(value)
		case time.Time:
			metadata[name] = value.UTC().Format(time.RFC3339)
		case bool, int8, uint8, int16, uint16, int32, uint32, int64, float32, float64:
			if count, ok := value.(int64); ok && (name == deliveryCount || name == acquiredCount) {
				earlierDeliveries = max(earlierDeliveries, int(count))
			} else {
				metadata[name] = fmt.Sprint(value)
			}
		}
	}
	id := cmp.Or(metadata[uuidHeader], metadata[event.MetaID], d.MessageId)
	if id == "" { // not a digest of the content, because an inbox would drop the second of two equal messages
		id = "rabbitmq:" + rand.Text()
	}
	delete(metadata, uuidHeader)
	return &message.Message{UUID: id, Metadata: metadata, Payload: d.Body}, earlierDeliveries
}

// clone copies everything that a handler could change, because msg may be delivered again.
func clone(msg *message.Message) *message.Message {
	c := message.NewMessage(msg.UUID, bytes.Clone(msg.Payload))
	c.Metadata = maps.Clone(msg.Metadata)
	return c
}
