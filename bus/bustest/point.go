package bustest

import "github.com/seambus/seambus/internal/crash"

// Point is a step of an event's path after which a process may crash.
type Point string

// The points, in the order in which an event passes them.
const (
	// Recorded means that the row has been inserted, but the transaction is still open.
	Recorded = Point(crash.Recorded)
	// Committed means that the transaction has committed, but the relay has not been woken.
	Committed = Point(crash.Committed)
	// Claimed means that the relay holding the lease has read the row.
	Claimed = Point(crash.Claimed)
	// Sent means that the transport has accepted the event, but its row is not yet marked.
	Sent = Point(crash.Sent)
	// Marked means that the row has been marked as published.
	Marked = Point(crash.Marked)
	// Delivered means that the event has reached the consumer, but not yet its handler.
	Delivered = Point(crash.Delivered)
	// Handled means that the handler has returned nil, but the inbox transaction is still open.
	Handled = Point(crash.Handled)
	// InboxCommitted means that the inbox transaction has committed, but the event is not yet
	// acknowledged.
	InboxCommitted = Point(crash.InboxCommitted)
	// Acked means that the event has been acknowledged to the transport.
	Acked = Point(crash.Acked)
)

// Called is between the two steps of a bus.Call handler: the first step has returned nil, but the
// inbox transaction has not begun. Other handlers never reach it.
const Called = Point(crash.Called)

// allPoints returns the points that every event passes, in order.
func allPoints() []Point {
	var all []Point
	for _, p := range crash.Points() {
		all = append(all, Point(p))
	}
	return all
}
