package relay

import (
	"fmt"
	"strconv"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/events/metadata"
	store "github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/transport"
)

// MessageOf builds the message of a row. A row that another program has written may not be a valid
// message; then the error is a contract break.
func MessageOf(row *store.Row) (*message.Message, error) {
	md := make(map[string]string)
	if row.Metadata != "" {
		var err error
		if md, err = metadata.Decode(row.Metadata); err != nil {
			return nil, event.Contract(fmt.Errorf("outbox: metadata of row %d: %w", row.Seq, err))
		}
	}
	if row.ID == "" || len(row.ID) > metadata.MaxIDBytes || row.Type == "" || row.Topic == "" {
		return nil, event.Contract(fmt.Errorf("outbox: row %d: event_id has %d bytes, the type has %d, and the topic has %d: none may be empty, and event_id may have at most %d bytes",
			row.Seq, len(row.ID), len(row.Type), len(row.Topic), metadata.MaxIDBytes))
	}
	pick := func(key, usual string) string {
		if v, ok := md[key]; ok {
			return v
		}
		return usual
	}
	env := event.Envelope{
		ID: row.ID, Source: row.Source, Type: row.Type, Time: row.Created, ContentType: row.ContentType,
		SchemaVersion: row.SchemaVersion, PartitionKey: row.Key, Version: row.Version, HasVersion: row.HasVersion,
		Subject: pick(header.Subject, row.Key), CorrelationID: pick(header.CorrelationID, row.ID),
		CausationID: pick(header.CausationID, ""), Metadata: md, Data: row.Payload,
	}
	if row.Generation > 0 {
		md[header.Generation] = strconv.Itoa(row.Generation)
	}
	msg := env.Message()
	if sequence := md[header.Sequence]; sequence != "" && !row.HasVersion { // of another program, for event.WithSequence
		msg.Metadata[header.Sequence] = sequence
	}
	return msg, nil
}

// shorten removes one of the two headers with the aggregate version if the message is too large
// with both. A stored row may fit the limit with only one of them.
func shorten(msg *message.Message, limits transport.Limits) {
	if len(msg.Payload) > limits.MessageBytes/2 && limits.Check(msg) != nil {
		delete(msg.Metadata, header.AggregateVersion)
	}
}
