package transport

import (
	"context"
	"time"
)

// Inspector is an optional interface for a [Transport] that can report the state of a group, even
// while none of its members is running.
type Inspector interface {
	// Inspect must not join the group or change anything. It must return when ctx is canceled, and
	// must be safe for concurrent use.
	Inspect(ctx context.Context, topic, group string) (GroupState, error)
}

// Finder is an optional interface for a [Transport] that can check whether all the broker resources
// between a topic and a group exist. `seambus status` uses it to distinguish a deleted resource
// from an outage.
type Finder interface {
	// FindMissing returns a description of a missing resource, for example `queue "orders_billing"`,
	// or "" if it finds none. It must not change anything, must return when ctx is canceled, and
	// must be safe for concurrent use.
	FindMissing(ctx context.Context, topic, group string) (string, error)
}

// GroupState is what a broker knows about a group on one topic. A negative value means unknown.
type GroupState struct {
	// Lag is the number of unfinished messages; see [Lagger].
	Lag int64
	// Oldest is the age of the oldest unfinished message, or zero if there is none.
	Oldest time.Duration
	// InTransaction is the part of Oldest that is caused by another producer's open transaction, as on Kafka.
	// The rest is the age of the oldest message that the group can read.
	InTransaction time.Duration `json:"-"`
	// Members is the number of live members. A killed member is counted until the broker detects the
	// failure.
	Members int
	// Local is true if Lag is based on the messages buffered in this process. When there are none,
	// the broker may still be unable to provide a count.
	Local bool `json:"-"`
}

// Identifier is an optional interface for a [Transport] that can query its broker's identity.
// `seambus check` and `seambus status` use it to compare services, which may reach the same broker
// through different addresses.
type Identifier interface {
	// Identify returns where a group reads a topic or, if group is empty, where Publish sends the
	// topic. It must not change anything, must return when ctx is canceled, and must be safe for
	// concurrent use.
	Identify(ctx context.Context, topic, group string) (Identity, error)
}

// Identity identifies a topic and a group across all brokers. Its strings are opaque, and are only
// compared for equality.
type Identity struct {
	// Topic is the same for a publisher and for the groups that receive its messages.
	Topic string
	// Group is the same for subscriptions that compete for the same messages.
	Group string
	// Address is set if different brokers may return the same Topic and Group. A match is then
	// conclusive only if the addresses also match.
	Address string
}
