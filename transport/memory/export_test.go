package memory

// FailAcks makes the strict SQS mode refuse each delete for which fail returns an error.
func FailAcks(fail func(id string) error) Option {
	return option(func(c *config) { c.ackFault = fail })
}

// InFlight returns how many messages of a group in the strict SQS mode are in flight.
func (t *Transport) InFlight(topic, group string) int {
	for _, g := range t.topics[topic].groups {
		if q, ok := g.queue.(*fifo); ok && g.name == group {
			return q.lanes.InFlight()
		}
	}
	return 0
}

// Committed returns the committed offset of each partition of a group.
func (t *Transport) Committed(topic, group string) []int64 {
	var offsets []int64
	for _, g := range t.topics[topic].groups {
		if q, ok := g.queue.(*partitionLog); ok && g.name == group {
			q.mu.Lock()
			for _, p := range q.parts {
				offsets = append(offsets, p.committed)
			}
			q.mu.Unlock()
		}
	}
	return offsets
}

var (
	WithBuffer = withBuffer
)
