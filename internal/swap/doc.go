// Package swap moves a topic from one of the named transports of a [broker.Routes] to another while
// everything runs. docs/operations/change-broker.md has the operator's steps.
//
// A relay stores a [Plan] for each topic together with its leases. During a [Change] it publishes each
// event to the old transport and then to the new one, and marks both copies with the change. When a
// marked message exists, the old transport therefore has all earlier events of that outbox.
//
// A group reads both transports, but handles each event from one of them. The other copy waits until the
// inbox knows the event or its end, and is then dropped; see spares.go. A message of the new transport also
// waits until the gate of its change is open. The gate opens when the group has finished all that the
// old transport had after the mark was first seen. So a group needs no access to the outbox, and each
// outbox of a topic has its own gate. The inbox's database stores the gates in a [Progress].
//
// Read the files in this order: router.go, mark.go, plan.go, publisher.go for the producer;
// progress.go, inbox.go, group.go, subscriber.go, follower.go, barrier.go, source.go, spares.go,
// ended.go, leftover.go for the group; replaced.go for both. The SQL is in routes.go of the packages outboxstore and inboxstore,
// and in ended.go of inboxstore.
package swap
