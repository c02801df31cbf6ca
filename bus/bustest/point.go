package bustest

import "github.com/seambus/seambus/internal/crash"

// Point is a step of an event's path after which a process may crash.
type Point string

// The points, in the order in which an event passes them.
const (
	// Recorded: the row is inserted, the transaction open.
	Recorded = Point(crash.Recorded)
	// Committed: the transaction is committed, the relay not yet woken.
	Committed = Point(crash.Committed)
	// Claimed: the row is read by a relay that holds its lease.
	Claimed = Point(crash.Claimed)
	// Sent: the transport has accepted the event, its row is not yet marked.
	Sent = Point(crash.Sent)
	// Marked: the row is marked as published.
	Marked = Point(crash.Marked)
	// Delivered: the event has reached the consumer, its handler is not yet called.
	Delivered = Point(crash.Delivered)
	// Handled: the handler has returned nil, the inbox's transaction is open.
	Handled = Point(crash.Handled)
	// InboxCommitted: the inbox's transaction is committed, the event not yet acknowledged.
	InboxCommitted = Point(crash.InboxCommitted)
	// Acked: the event is acknowledged to the transport.
	Acked = Point(crash.Acked)
)

// Called is between the two steps of a handler of bus.Call: the first has returned nil, and the
// inbox's transaction has not begun. Other handlers do not pass it.
const Called = Point(crash.Called)

// allPoints returns the points that every event passes, in order.
func allPoints() []Point {
	var all []Point
	for _, p := range crash.Points() {
		all = append(all, Point(p))
	}
	return all
}
