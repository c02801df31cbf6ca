package event

import (
	"fmt"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/events/metadata"
)

const noLimit = 1<<31 - 1

// check returns an error if a transport or a database could not store one of e's text attributes.
// It runs when an event is sent and when it arrives. Without this check, the inbox could store
// neither the event nor its dead letter.
func (e *Envelope) check() error {
	for _, f := range [...]struct {
		name, value        string
		minBytes, maxBytes int
	}{
		{"id", e.ID, 1, metadata.MaxIDBytes},
		{"type", e.Type, 0, metadata.MaxTypeBytes},
		{"partition key", e.PartitionKey, 0, metadata.MaxKeyBytes},
		{"schema version", e.SchemaVersion, 0, metadata.MaxIDBytes},
		{"source", e.Source, 0, noLimit},
		{"subject", e.Subject, 0, noLimit},
		{"correlation id", e.CorrelationID, 0, noLimit},
		{"causation id", e.CausationID, 0, noLimit},
	} {
		if len(f.value) < f.minBytes || len(f.value) > f.maxBytes {
			return fmt.Errorf("%s has %d bytes, want %d to %d: %w", f.name, len(f.value), f.minBytes, f.maxBytes, ErrInvalid)
		}
		if !metadata.Printable(f.value) {
			return fmt.Errorf("%s %.80q has control characters or invalid UTF-8: %w", f.name, f.value, ErrInvalid)
		}
	}
	return nil
}

// checkRead is check for an envelope that was read from msg. It names the remedy for a missing id on SQS.
func (e *Envelope) checkRead(msg *message.Message) error {
	if e.ID == "" && msg.Metadata[header.SQSMessageID] != "" {
		return fmt.Errorf("the message has no id: set deduplication_ids of its queue to unique if each event has its own deduplication id, "+
			"or to reused if a new event may have an earlier one, and then redrive it: %w", ErrInvalid)
	}
	return e.check()
}
