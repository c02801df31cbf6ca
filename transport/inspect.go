package transport

import (
	"context"
	"time"
)

// Inspector may be implemented by a [Transport] that can describe a group, also while no process of
// the group runs.
type Inspector interface {
	// Inspect must not join the group or change anything. It must return when ctx ends, and must be
	// safe for concurrent use.
	Inspect(ctx context.Context, topic, group string) (GroupState, error)
}

// GroupState is what a broker knows about a group on one topic. A negative value means unknown.
type GroupState struct {
	// Lag is the number of unfinished messages; see [Lagger].
	Lag int64
	// Oldest is the time since the oldest of them was published. It is zero if there are none.
	Oldest time.Duration
	// Members is the number of live members. A killed member counts until the broker notices it.
	Members int
}
