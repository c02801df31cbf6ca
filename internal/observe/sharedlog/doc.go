// Package sharedlog has the logging that a bus shares with its outboxes and inboxes. One without a
// logger uses that of the bus, and all of them warn in the same words about topics, settings and an
// outbox without a relay.
package sharedlog
