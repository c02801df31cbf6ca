// Package kafka is the transport for Apache Kafka, built on franz-go.
//
// Within a partition, different keys are handled in parallel and events with the same key in order.
// The transport commits the low watermark, the offset below which every record is finished, so a
// crash can repeat records but never skips one. A process joins each group as a single member, with
// one connection for all of the group's topics.
//
// # Delivery
//
// A nacked message is redelivered after its delay, before later messages with the same key. It
// stays in its partition, and other keys continue. To bound memory, a partition is paused while it
// has max_waiting unfinished messages, or while its newest message is max_gap past the oldest
// unfinished one. When max_gap pauses a partition, the transport logs it and Ping returns an error.
// A bus with an inbox moves events with long delays there, so that they do not block a partition.
//
// A member also commits the offsets of idle partitions, several times per minute and before it
// releases a topic. Otherwise, Kafka could expire them when the group stops.
//
// A new group starts at the earliest offset. Consumers read only committed transactions, so another
// producer's open transaction blocks its partitions. The records waiting behind it count toward the
// lag.
//
// # Rebalancing
//
// When a partition is revoked, its handlers' contexts are canceled with [transport.ErrLeaseLost].
// Messages that are settled within revoke_grace still count. The transport then commits the
// watermark, releases the partition, and ignores later acks.
//
// The first step of a bus.Call is not canceled, and neither are the handlers of a draining
// subscriber. Only their own partitions wait for them; each one moves in a later rebalance, once
// its handlers have returned.
//
// # Wire format
//
// The wire format is compatible with watermill-kafka in both directions. Metadata is stored in
// record headers, the message's UUID in the _watermill_message_uuid header, and the partition key
// in the record's key. By default, keys are partitioned with murmur2, as in the Java client. A
// message without a key may go to any partition.
//
// Records from external producers are read as follows:
//
//   - Without a UUID header, the ID is ce_id or, if that is missing, "topic:partition:offset:time".
//     It is the same for every delivery.
//   - If no header specifies a partition key, the record's key is used if it is printable text.
//     Ordering is preserved for binary keys too.
//   - A tombstone has a nil payload, whereas an empty value has an empty, non-nil payload.
//   - If a header is repeated, the last value is used.
//
// Publish sends a nil payload as an empty value, never as a tombstone.
//
// # Failures
//
// If the brokers are unreachable or reject the credentials, publishing fails after
// delivery_timeout, and relays and subscriptions wait. If one topic is missing or not permitted,
// the relay still publishes the events of other topics.
//
// If a partition has no leader or too few replicas, its messages fail fast with
// [transport.ErrTopicUnavailable], starting about ten seconds after the fault. A relay retries the
// partition every ten seconds. If a leader is killed or hangs, clients switch to the new one; a
// publish to a hung leader waits for 20 seconds.
//
// Without the DescribeConfigs permission, Seambus cannot read a topic's size limit, retention and
// compaction, and a partition with too few replicas pauses the whole relay.
//
// If a topic is deleted and recreated, groups read the new topic from the beginning and report a
// loss. Before Kafka 2.8, you must restart their processes. The record count in a reported loss
// includes compacted records and transaction markers.
//
// At startup, Seambus checks that a group's dead-letter topic exists, but only for subscriptions
// listed in the config file.
//
// # Authentication
//
// Seambus renews a token halfway through its lifetime, and AWS credentials five minutes before they
// expire. While it has no valid token, it treats the broker as unavailable. Use
// [Settings.ClientOptions] for other franz-go options.
package kafka
