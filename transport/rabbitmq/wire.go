package rabbitmq

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"math"
	"strconv"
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
	// ownApp marks a message whose timestamp is the time of its publication. Another producer may put any
	// time there. Both are properties, because watermill-amqp refuses a header that is not text.
	ownApp = "seambus"
)

func encode(msg *message.Message) amqp.Publishing {
	headers := make(amqp.Table, len(msg.Metadata)+1)
	for name, value := range msg.Metadata {
		headers[name] = value
	}
	headers[uuidHeader] = msg.UUID
	return amqp.Publishing{
		Headers: headers, Body: msg.Payload, DeliveryMode: amqp.Persistent, AppId: ownApp, Timestamp: time.Now(),
		MessageId: asProperty(msg.UUID), ContentType: asProperty(msg.Metadata["content-type"]), // for other programs
	}
}

// asProperty leaves out a value that is too long for a property. The headers still have it.
func asProperty(value string) string {
	if len(value) > maxName {
		return ""
	}
	return value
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

// decode accepts any message.
func decode(d *amqp.Delivery) *item {
	it := &item{tag: d.DeliveryTag}
	_, ours := d.Headers[uuidHeader]
	metadata := make(message.Metadata, len(d.Headers))
	for name, value := range d.Headers {
		if count, ok := value.(int64); ok && (name == deliveryCount || name == acquiredCount) {
			it.deliveries = max(it.deliveries, int(count))
		} else if text, ok := headerText(value, !ours); ok { // only the broker adds lists to our messages
			metadata[name] = text
		}
	}
	properties := *d
	if ours && d.AppId == ownApp {
		it.published, properties.AppId, properties.Timestamp = d.Timestamp, "", time.Time{}
		properties.MessageId, properties.ContentType = "", ""
	}
	addProperties(metadata, &properties, ours)
	id := cmp.Or(metadata[uuidHeader], metadata[event.MetaID], d.MessageId)
	if id == "" { // not a digest of the content, because an inbox would drop the second of two equal messages
		id = "rabbitmq:" + rand.Text()
		it.randomID, it.idChanged = true, d.Redelivered
	}
	delete(metadata, uuidHeader)
	it.msg = &message.Message{UUID: id, Metadata: metadata, Payload: d.Body}
	return it
}

// headerText returns a header's value as text. If nested is true, lists and tables become JSON.
func headerText(value any, nested bool) (text string, ok bool) {
	switch value := value.(type) {
	case nil:
		return "", false
	case string:
		return value, true
	case []byte:
		return string(value), true
	case time.Time:
		return value.UTC().Format(time.RFC3339), true
	case amqp.Decimal:
		return fmt.Sprintf("%.*f", value.Scale, float64(value.Value)/math.Pow10(int(value.Scale))), true
	case []any, amqp.Table:
		encoded, err := json.Marshal(value)
		return string(encoded), nested && err == nil
	default:
		return fmt.Sprint(value), true
	}
}

// addProperties adds the properties that another producer has set. A header of the same
// name stays.
func addProperties(metadata message.Metadata, d *amqp.Delivery, ours bool) {
	add := func(name, value string) {
		if _, taken := metadata[name]; value != "" && !taken {
			metadata[name] = value
		}
	}
	if !ours {
		add("amqp_exchange", d.Exchange)
	}
	add("amqp_routing_key", d.RoutingKey)
	add("amqp_type", d.Type)
	add("amqp_message_id", d.MessageId)
	add("amqp_correlation_id", d.CorrelationId)
	add("amqp_content_type", d.ContentType)
	add("amqp_content_encoding", d.ContentEncoding)
	add("amqp_reply_to", d.ReplyTo)
	add("amqp_expiration", d.Expiration)
	add("amqp_user_id", d.UserId)
	add("amqp_app_id", d.AppId)
	if d.Priority != 0 {
		add("amqp_priority", strconv.Itoa(int(d.Priority)))
	}
	if !d.Timestamp.IsZero() {
		add("amqp_timestamp", d.Timestamp.UTC().Format(time.RFC3339))
	}
}
