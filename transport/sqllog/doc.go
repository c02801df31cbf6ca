// Package sqllog is the sql transport, which stores events in database tables so that you do not
// need a broker. It supports PostgreSQL, MariaDB, MySQL and SQLite. As in Kafka, a topic is divided
// into partitions, messages with the same key are stored in order in one partition, and the members
// of a group share the partitions.
//
// # Publishing
//
// A publisher locks the partitions that it writes to until its transaction commits. Positions in a
// partition therefore have no gaps and become visible in order, so a reader that continues after
// its last position never misses a message. Concurrent publishes are written in one batch.
//
// # Delivery
//
// Each member holds a lease; when it expires, the member's partitions are reassigned. Within a
// partition, different keys are handled in parallel and messages with the same key in order. Once
// per second, the transport stores the position below which each partition is fully handled. After
// a crash, messages are redelivered from that position. A new group starts at the oldest message
// that is not yet eligible for deletion.
//
// Before a partition moves, its current owner stops delivering from it and waits up to revoke_grace
// for running handlers. Their contexts are then canceled with [transport.ErrLeaseLost], and later
// acks are ignored. On shutdown, a member releases each partition as soon as it has no running
// handler.
//
// # Notifications
//
// Publishers wake the members in their own process directly. On PostgreSQL, they wake other
// processes with a NOTIFY that lists the affected partitions, so that only their owners read. The
// transport listens on one connection from the pool, which it shares with relays and watchers; see
// Notifications in docs/reference/databases.md. On other databases, and whenever it is not
// listening, it polls at the [WithPoll] interval. The cost of a poll does not depend on the size of
// the log.
//
// # Retention
//
// A message is deleted once all groups of its topic have handled it and the [WithRetention] period
// has elapsed. An abandoned group therefore blocks deletion until you remove it with `seambus log
// remove`. Topics without groups keep their messages.
//
// # Connections and failover
//
// Allow at least 6 connections in the transport's pool, regardless of the number of subscriptions.
// With fewer, slow handlers can prevent a subscription from renewing its lease, so that it loses
// its partitions. On PostgreSQL, the minimum is 3.
//
// The transport reserves one connection for all its members, so that they can renew their leases
// while handlers use the rest. If a connection hangs, the renewal uses another one. If the reserved
// connection breaks, the server may have lost commits, so members resume from their stored
// positions. The first step of a bus.Call keeps running as long as the lease is valid.
//
// After a failover, neither an inbox nor a relay continues with data that was read from the
// previous server, and [Transport.Incidents] reports messages that the database has lost. If the
// outbox, the transport and the inbox are on the same server, every event that survives the
// failover is processed exactly once and in order.
package sqllog
