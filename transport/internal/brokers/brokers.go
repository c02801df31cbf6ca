// Package brokers contains the limits of Kafka and SQS: message sizes, delays and retention. The
// transports for these brokers use it, and also the strict modes of the memory transport. It also
// judges the settings of topics and queues, for both transports of each broker.
package brokers

import (
	"net/url"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/transport"
)

const (
	// SQSMessageBytes is the limit of SQS for one message and for one call, including attributes.
	SQSMessageBytes = 1 << 20
	// SQSPackingReserve is the maximum size that packing adds to a message with the most headers.
	SQSPackingReserve = 2048
	// SQSVisibility is how long SQS can hide a received message, including all extensions.
	SQSVisibility = 12 * time.Hour
	// SQSLagDelay is how long SQS may take to include a message in its counts.
	SQSLagDelay = time.Minute

	// KafkaMessageBytes is the default limit of a message. Together with the overhead of its
	// record, the message fits into a batch of 1,048,588 bytes, the default limit of a broker.
	KafkaMessageBytes = 1_000_000
	// KafkaDelay is how long a nacked message may wait. Meanwhile the committed offset of its
	// partition does not move.
	KafkaDelay = 5 * time.Minute
	// KafkaLongDelay is the delay above which a message should wait in an inbox. Meanwhile its
	// partition reads at most 10,000 later messages, which is 333 a second for 30 seconds.
	KafkaLongDelay = 30 * time.Second
)

// SQS returns the capabilities of FIFO queues with this message limit. Binary payloads count with
// their own size, because they are sent as Binary attributes. A partition key may have any length,
// because long ones are hashed. The longest delay is 11 hours, if the handler took less than one
// hour.
func SQS(messageBytes int) transport.Capabilities {
	return transport.Capabilities{
		Name: "sqs", MaxDelay: SQSVisibility - time.Hour, LongestRedelivery: 14 * 24 * time.Hour,
		Limits: transport.Limits{MessageBytes: messageBytes - SQSPackingReserve, Headers: 256, Size: sqsSize},
	}
}

// sqsTextReserve is the part of SQSPackingReserve that covers the URL encoding of headers that have
// no attribute of their own. It is enough for a typical event.
const sqsTextReserve = 768

// sqsSize returns the size of msg plus the encoding overhead that the reserve does not cover.
func sqsSize(msg *message.Message) int {
	overhead := 0
	for name, value := range msg.Metadata {
		overhead += len(url.QueryEscape(name)) + len("=&") + len(url.QueryEscape(value)) - len(name) - len(value)
	}
	return transport.Limits{}.Bytes(msg) + max(overhead-sqsTextReserve, 0)
}

// Kafka returns the capabilities of a cluster with this message limit, which includes metadata. By
// default, brokers keep committed offsets and records for a week.
func Kafka(messageBytes int) transport.Capabilities {
	return transport.Capabilities{
		Name: "kafka", MaxDelay: KafkaDelay, LongDelay: KafkaLongDelay, LongestRedelivery: 7 * 24 * time.Hour,
		Limits: transport.Limits{MessageBytes: messageBytes},
	}
}
