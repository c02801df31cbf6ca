package transport

import (
	"context"

	"github.com/ThreeDotsLabs/watermill/message"
)

// Peeker may be implemented by a [Transport] that can read a group's waiting messages without taking
// them. Package verify uses it to tell a lost event from one that is on its way.
type Peeker interface {
	// Peek calls see for the messages of topic that a new member of the group would receive, one at
	// a time. The messages of one key come in the order of their delivery, unless [Capabilities] has
	// Unordered: a repair takes another order for the sign of a loss. Payloads may be left out.
	//
	// If Peek returns nil, each message that the broker had before the call was passed to see, or the
	// group has finished it. Peek must end even if messages keep coming, must not change anything,
	// must return when ctx ends, and must be safe for concurrent use.
	Peek(ctx context.Context, topic, group string, see func(*message.Message)) error
}
