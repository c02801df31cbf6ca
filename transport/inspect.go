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

// Finder may be implemented by a [Transport] that can tell whether its broker has all that brings a
// topic's messages to a group. `seambus status` uses it to tell a deletion from an outage.
type Finder interface {
	// FindMissing names a part that does not exist, for example `queue "orders_billing"`. It returns ""
	// if it has found no such part. It must not change anything, must return when ctx ends, and must be
	// safe for concurrent use.
	FindMissing(ctx context.Context, topic, group string) (string, error)
}

// GroupState is what a broker knows about a group on one topic. A negative value means unknown.
type GroupState struct {
	// Lag is the number of unfinished messages; see [Lagger].
	Lag int64
	// Oldest is the time since the oldest of them was published. It is zero if there are none.
	Oldest time.Duration
	// InTransaction is the part of Oldest that is caused by another producer's open transaction, as on Kafka.
	// The rest is the age of the oldest message that the group can read.
	InTransaction time.Duration `json:"-"`
	// Members is the number of live members. A killed member counts until the broker notices it.
	Members int
	// Local is true if Lag rests on the messages that this process holds. The broker may then still
	// refuse to count when the process holds none.
	Local bool `json:"-"`
}

// Identifier may be implemented by a [Transport] that can ask its broker who it is. `seambus check` and
// `seambus status` use it to compare services, which may reach one broker by different addresses.
type Identifier interface {
	// Identify returns where a group reads a topic. For an empty group it returns where Publish sends
	// the topic. It must not change anything, must return when ctx ends, and must be safe for concurrent use.
	Identify(ctx context.Context, topic, group string) (Identity, error)
}

// Identity names a topic and a group among those of all brokers. Its texts are only compared.
type Identity struct {
	// Topic is equal for a publisher and for the groups that get its messages.
	Topic string
	// Group is equal for subscriptions that divide the messages between them.
	Group string
	// Address is set if two brokers may give the same texts. Equal texts are then certain only if the
	// addresses are equal too.
	Address string
}
