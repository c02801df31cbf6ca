// Package sqllog transports events through the tables of a database, without a broker. It works on
// PostgreSQL, MariaDB, MySQL and SQLite. As in Kafka, a topic has partitions. All messages of a key
// are in one partition, in their order, and the members of a group share the partitions.
//
// # Publishing
//
// A publisher locks the partitions that it writes to until its transaction has committed. So the
// positions of a partition have no gaps and become visible in their order. A reader therefore
// misses no message if it continues after the last position. Messages that wait at the same time
// are written together.
//
// # Delivery
//
// Each member holds a lease. Partitions of a member whose lease has ended go to the others. Within
// a partition, keys are handled in parallel, and the messages of one key in order. The transport
// stores the position below which everything is handled, once a second for each partition. After a
// crash the messages from this position on are delivered again. A new group starts at the oldest
// message that is not ready to be deleted.
//
// Before a partition moves to another member, the old member stops delivering from it and waits for its
// handlers, at most for revoke_grace. Then their contexts end with transport.ErrLeaseLost as their
// cause, and later acks are ignored. A member that stops gives each partition away as soon as it has no
// running handler.
//
// The transport keeps one database connection for all its members, so that they can renew their leases
// while handlers use all others. If this connection breaks, the server may have lost commits, so the
// members read again from the stored positions. First steps of bus.Call go on as long as the lease holds.
// A renewal takes another connection if one is silent, so no single connection costs a lease.
//
// After a failover, neither an inbox nor a relay continues with what was read from the former server.
// [Transport.Incidents] reports messages that the database has lost.
//
// # Wake-up
//
// Publishers wake the members of their own process directly. On PostgreSQL they wake other
// processes by a NOTIFY that names the partitions, so only their owners read. The transport listens on
// one connection of the pool, which it shares with relays and watchers; see Hints in
// docs/reference/databases.md. While it does not listen, and on other databases, a process looks for new
// messages every [WithPoll]. The number of messages in the log does not make this query slower.
//
// # Retention
//
// Messages are deleted when all groups of the topic have handled them and [WithRetention] is over.
// A group that no program runs any more therefore stops the deletion, until [RemoveGroup] removes it.
// Topics without groups keep their messages.
//
// # Connections and failovers
//
// Give the pool of the transport sql at least 6 connections, for any number of subscriptions. With
// fewer, slow handlers can keep a subscription from renewing its lease, and it loses its
// partitions. On PostgreSQL the transport does not work with fewer than 3.
//
// If outbox, transport and inbox are on the same server, each event that survives a failover takes
// effect once, and in order.
package sqllog
