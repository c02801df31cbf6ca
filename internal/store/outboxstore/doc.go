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
// A [Store] consists of parts, and each part has one job. An indented file belongs to the part
// above it. All parts share these:
//
//	store.go                 Open, and which part uses which
//	row.go                   a row, its states and its range
//	database.go, clock.go    the timeouts; conversions of the database's time
//
// For a producer:
//
//	insert.go                [Writer] records events
//	  queue.go               records them in a batch that the caller sends
//	  compare.go             compares an event with the stored one that has its id
//	  repeat.go              recognizes a repeated event whose timestamps have advanced
//	  schedule.go            schedules and cancels events
//	  guard.go, keylock.go   the locks that scheduling needs
//	  rights.go              what a user with few rights leaves out
//	recurring.go             [Schedules]: the rows of recurring events
//	recurring_requests.go    [Runs]: requests to run a schedule now
//
// For a relay:
//
//	lease.go                 [Leases] claims, renews and releases a relay's leases
//	  members.go             decides which relays are active, and which are on standby
//	  routes.go              stores the plans for changes of broker, together with the leases
//	due.go                   [DueEvents] moves due events to seambus_outbox
//	  duefloor.go            leaves out scheduled events that have gone, on PostgreSQL
//	read.go                  [UnpublishedRows] reads the rows to publish
//	  filter.go              restricts these reads to the topics of one broker
//	  heldkeys.go            finds the keys with held rows, and the oldest row
//	  backlog.go             finds the rows behind a backlog, and tells a backlog from a failure
//	floor.go                 [Floors] lets a relay leave out published rows, on PostgreSQL
//	settle.go                [Marks] marks rows as published, held or failed
//	sweep.go                 [Sweeper] deletes old rows
//	  retention.go           stores and compares retentions
//
// For operators:
//
//	operate.go               [Operations] lists, retries, discards and replays rows
//	  search.go              chooses the indexes for a list
//	  records.go             finds rows by id or by cause, for a trace
//	audit.go                 [AuditLog]
//	history.go               [History] reads rows for a backfill or a repair
//	  rate.go                counts the latest rows
//	topics.go                [Topics] lists the topics of the latest rows
//
// These types are not parts of a Store:
//
//	verify.go                the [Reader] of package verify; it only reads
//	  follow.go              lets the status read the rows page by page, from where it has stopped
//	erase.go                 the [Eraser] of package erase; it erases the content of an event
//
// Dead letters are not here, but in package inboxstore.
package outboxstore
