package middleware

// Key identifies an event within a group, for [DedupStore] and [AttemptStore].
type Key struct {
	Group  string
	Source string
	ID     string
	Topic  string // ids are unique in their topic
}
