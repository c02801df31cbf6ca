// Package header names the entries of a message's metadata.
package header

// The headers of an envelope in a message: CloudEvents 1.0 attributes in binary mode, named as
// the CloudEvents Kafka binding names them, so that the same keys serve as Kafka headers and SQS
// attributes.
const (
	// SpecVersion holds the CloudEvents version, always "1.0".
	SpecVersion = "ce_specversion"
	// ID holds the event id. It equals the message's UUID.
	ID = "ce_id"
	// Source holds the URI reference of the producer; (source, id) is unique.
	Source = "ce_source"
	// Type holds the event's wire name.
	Type = "ce_type"
	// Subject holds the aggregate that the event is about. Default: the partition key.
	Subject = "ce_subject"
	// Time holds the time at which the event was recorded: RFC 3339 with nanoseconds, in UTC.
	Time = "ce_time"
	// PartitionKey holds the partition key (CloudEvents' partitioning extension). In a message
	// of another producer it holds the broker's key, byte for byte, so that the message stays in
	// its partition when it is published again.
	PartitionKey = "ce_partitionkey"
	// AggregateVersion holds the aggregate version, zero-padded to 20 digits.
	AggregateVersion = "ce_aggregateversion"
	// Sequence holds the aggregate version too, for consumers that read CloudEvents' sequence
	// extension. In events of other producers it may mean something else; see event.WithSequence.
	Sequence = "ce_sequence"
	// CorrelationID holds the id of the first event in a chain of events that caused each
	// other.
	CorrelationID = "ce_correlationid"
	// CausationID holds the id of the event whose handler recorded this one.
	CausationID = "ce_causationid"
	// SchemaVersion holds the version of the payload's schema.
	SchemaVersion = "ce_schemaversion"
	// ContentType holds the payload's media type, which chooses the codec.
	ContentType = "content-type"
	// TraceParent and TraceState hold the W3C trace context, under W3C's own names.
	TraceParent = "traceparent"
	TraceState  = "tracestate"
	// Baggage holds W3C baggage, under W3C's own name. By default it is not sent.
	Baggage = "baggage"
	// Schedule holds the name of the schedule that has recorded the event. The dead letter of such an
	// event does not hold its key.
	Schedule = "seambus_schedule"
	// Optional lists the paths that the producer may omit from a JSON payload; see jsonfields.Optional.
	Optional = "seambus_optional"
	// Inserted marks an event without a version that another program has inserted into the outbox. The relay
	// gives it the attributes of a recorded event, but its body may have a version.
	Inserted = "seambus_inserted"
	// Generation distinguishes deliberate repetitions of an event: a replay sets its number,
	// a redriven dead letter gets a value for its group and handler, and an event that a group handles
	// again gets a new value. A transport that removes duplicates by id also compares this value, so
	// it does not drop a repetition. The original event has no such attribute, unless a repair has
	// found that it has the id and the key of an earlier event.
	Generation = "seambus_generation"
	// SQSMessageID holds the id that SQS has given to another program's message, if it is unknown which
	// id identifies the event. An attribute of that program may have the name MessageId.
	SQSMessageID = "seambus_sqs_message_id"
	// SQSDedupID holds the deduplication id of another program's message.
	SQSDedupID = "MessageDeduplicationId"
)

// The headers that a dead letter adds to the message it is about.
const (
	DeadReason   = "seambus_dead_reason"
	DeadClass    = "seambus_dead_class"
	DeadAttempts = "seambus_dead_attempts"
	DeadTopic    = "seambus_dead_topic"
	DeadGroup    = "seambus_dead_group"
	DeadHandler  = "seambus_dead_handler"
	DeadFirst    = "seambus_dead_first_attempt"
	DeadTime     = "seambus_dead_time"
	// DeadCount counts how often the event became a dead letter on a topic. Consumers use it to
	// stop an event that would otherwise circulate forever.
	DeadCount = "seambus_dead_count"
)

// ReferenceType is the [ContentType] of a message whose payload is in a payload store.
const ReferenceType = "application/vnd.seambus.reference"
