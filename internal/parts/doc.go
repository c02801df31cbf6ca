// Package parts has what a bus shares with its parts, the outboxes and inboxes. A part without a
// logger uses that of the bus, and an outbox without a relay warns the buses of its process.
package parts
