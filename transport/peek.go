package transport

import (
	"context"

	"github.com/ThreeDotsLabs/watermill/message"
)

// Peeker is an optional interface for a [Transport] that can read a group's waiting messages
// without consuming them. Package verify uses it to distinguish a lost event from one that is still
// in transit.
type Peeker interface {
	// Peek calls see, one message at a time, for the messages of topic that a new member of the
	// group would receive. Payloads may be omitted. Unless [Capabilities.Unordered] is set, messages
	// with the same key must be passed in delivery order, because a repair treats any other order as
	// evidence of a loss.
	//
	// If Peek returns nil, every message that was on the broker before the call has either been
	// passed to see or been finished by the group. Peek must terminate even if messages keep
	// arriving, must not change anything, must return when ctx is canceled, and must be safe for
	// concurrent use.
	Peek(ctx context.Context, topic, group string, see func(*message.Message)) error
}
