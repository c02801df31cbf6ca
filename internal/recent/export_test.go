package recent

// Kept returns the number of entries in memory.
func (m *Map[K, V]) Kept() int { return m.order.Len() }
