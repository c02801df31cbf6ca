package transport

import (
	"errors"
	"fmt"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
)

// Limits describes the largest message that a broker accepts. Zero means no limit. An outbox checks
// the limits in Record, while the business transaction can still be rolled back.
type Limits struct {
	// MessageBytes limits the size of a message, as returned by Size.
	MessageBytes int
	// Size returns the size of a message as the broker counts it, including its encoding and the
	// names and types of its headers. It must be safe for concurrent use and must not retain the
	// message. If Size is nil, the size is the payload plus the metadata's names and values.
	Size func(msg *message.Message) int `json:"-"`
	// Headers limits the number of metadata entries.
	Headers int
	// KeyBytes limits the length of the partition key.
	KeyBytes int
}

// LimitError reports which limit a message exceeds. It matches [ErrTooLarge].
type LimitError struct {
	ID    string
	Limit string
	Max   int
	Got   int
}

func (e *LimitError) Error() string {
	return fmt.Sprintf("transport: message %.80q: %s is %d, the limit is %d", e.ID, e.Limit, e.Got, e.Max)
}

// Is makes a LimitError match [ErrTooLarge].
func (e *LimitError) Is(target error) bool { return target == ErrTooLarge }

// Bytes returns the size of msg as the broker counts it. MessageBytes limits this size.
func (l Limits) Bytes(msg *message.Message) int {
	if l.Size != nil {
		return l.Size(msg)
	}
	size := len(msg.Payload)
	for k, v := range msg.Metadata {
		size += len(k) + len(v)
	}
	return size
}

// Check returns a [LimitError] for each limit that msg exceeds, joined, or nil.
func (l Limits) Check(msg *message.Message) error {
	var errs []error
	check := func(limit string, most, got int) {
		if most > 0 && got > most {
			errs = append(errs, &LimitError{ID: msg.UUID, Limit: limit, Max: most, Got: got})
		}
	}
	if l.MessageBytes > 0 { // only if there is a limit, because Size may have to encode the message
		check("message bytes", l.MessageBytes, l.Bytes(msg))
	}
	check("headers", l.Headers, len(msg.Metadata))
	check("partition key bytes", l.KeyBytes, len(Key(msg)))
	return errors.Join(errs...)
}

// Key returns the exact key by which the broker orders msg, or "" if msg is unordered. To store or
// compare an event's key, use [EventKey] instead.
func Key(msg *message.Message) string { return msg.Metadata[event.MetaPartitionKey] }
