// Package memory is an in-process broker for unit tests, and the reference implementation of a
// transport. It behaves like a real broker: topics fan out to groups, and a group's members share
// its messages. Messages with the same key are handled in order and different keys in parallel, a
// nack delays only its own key, leases can expire, and deliveries are counted. In a
// testing/synctest bubble, hours of backoff take milliseconds.
//
// [WithStrict] makes it emulate the limits, delivery counts, leases, deduplication, partitions and
// rebalances of SQS or Kafka, so that tests find problems that would otherwise appear only in
// production.
//
// The transport is not durable: messages are lost when the process exits. An outbox therefore marks
// a row as published only after every subscribed group has acknowledged it. If a topic has no
// group, its rows wait in the outbox; see [WithUnread].
package memory
