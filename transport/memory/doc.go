// Package memory is a broker inside the process. It is the reference transport: it behaves like a
// real broker. Topics fan out to groups, and the members of a group share its messages. Each key
// keeps its order, while different keys run in parallel. A nack delays only its key. Leases can
// expire, and deliveries are counted. Use this transport in unit tests. In a testing/synctest
// bubble, hours of backoff take only milliseconds.
//
// [WithStrict] makes it behave like SQS or Kafka, with their limits, delivery counts, leases,
// deduplication, partitions and rebalances. Tests then find problems that would appear in
// production.
//
// Messages are lost when the process ends, so the transport is not durable. An outbox therefore
// marks a row only after every subscribed group has acknowledged it. If a topic has no group, its
// rows wait in the outbox; see [WithUnread].
package memory
