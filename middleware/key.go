package middleware

// Key identifies an event within a group. Stores of handled ids and attempt counts use it.
type Key struct {
	Group  string
	Source string
	ID     string
	Topic  string // ids are unique in their topic
}
