// Package outboxstore has the SQL of an outbox. Each statement is written once for all databases;
// [dialect.Statement] describes the notation. A service may replace the prefix "seambus_".
//
// # Tables
//
//	seambus_outbox             recorded events, each with a [State]
//	seambus_outbox_scheduled   events that are not due yet
//	seambus_outbox_leases      which relay owns each range of shards, with a fencing token
//	seambus_outbox_relays      the relays that are alive
//	seambus_outbox_locks       rows that sweeps and operators lock
//	seambus_outbox_retentions  the retention of each service
//	seambus_outbox_routes      the plan of each topic that changes its broker
//	seambus_outbox_audit       what operators have done
//
// # Files in reading order
//
// The [Store] of a producer and its relay:
//
//	store.go, row.go      Open; a row, its states and its range
//	insert.go             records events
//	queue.go              records them in a batch that the caller sends
//	schedule.go           schedules and cancels events
//	recurring.go          the rows of recurring events
//	guard.go, keylock.go  the locks that scheduling needs
//	rights.go             what a user with few rights leaves out
//	lease.go              claims, renews and releases a relay's leases
//	routes.go             stores the plans for changes of broker, together with the leases
//	due.go                moves due events to seambus_outbox
//	read.go               reads the rows to publish
//	heldkeys.go           finds the keys with held rows, and the oldest row
//	backlog.go            finds the rows behind a backlog, and tells a backlog from a failure
//	floor.go              lets a relay leave out published rows, on PostgreSQL
//	duefloor.go           the same for scheduled events that have gone
//	settle.go             marks rows as published, held or failed
//	retention.go          stores and compares retentions
//	sweep.go              deletes old rows
//
// For operators:
//
//	operate.go            lists, retries, discards and replays rows; the audit
//	records.go            finds rows by id or by cause, for a trace
//	history.go            reads rows for a backfill or a repair
//	rate.go               counts the latest rows
//	topics.go             lists the topics of the latest rows
//	verify.go             the [Reader] of package verify; it only reads
//	follow.go             lets the status read the rows page by page, from where it has stopped
//	erase.go              the [Eraser] of package erase; it erases the content of an event
//
// Dead letters are not here, but in package inboxstore.
package outboxstore
