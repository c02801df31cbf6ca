// Package kafka connects the bus to Apache Kafka.
//
// Within a partition, keys are handled in parallel, and the events of one key in order. The
// transport commits the low watermark: every record below this offset is finished. So a crash may
// repeat records, but never skips one. A process is one member of a group, with one connection, for
// all its topics.
//
// # Delivery
//
// A nacked message is delivered again after its delay, and before later messages of its key. It
// stays in its partition, and other keys continue. A partition pauses while it has max_waiting
// unfinished messages, or while its newest message is max_gap beyond the oldest unfinished
// one. This bounds memory. A partition that max_gap stops is logged, and Ping returns an error.
// A bus with an inbox keeps events with long delays there, so that they do not stop a partition.
//
// A member also commits the offsets of quiet partitions: several times a minute, and before it gives
// a topic up. Otherwise Kafka could delete them at a stop, because of their age.
//
// A new group starts at the earliest offset. Only committed transactions are read, so another
// producer's open transaction stops its partitions. The lag counts the records that wait there.
//
// When a partition is revoked, the contexts of its handlers end with transport.ErrLeaseLost as
// their cause. Messages that are settled within revoke_grace still count. Then the transport
// commits the watermark and releases the partition. It ignores later acks.
//
// First steps of bus.Call keep their contexts, and so do all handlers of a subscriber that drains. Only
// their own partitions wait for them: each moves in a further rebalance when its handlers have ended.
//
// # Wire format
//
// The wire format is that of watermill-kafka, in both directions. Metadata entries are record
// headers, the message's UUID is the header _watermill_message_uuid, and the partition key is the
// record's key. Keys are placed by murmur2, like the Java client places them. A message without a
// key may go to any partition.
//
// Records of other producers are read as follows:
//
//   - Without a UUID header, the id is ce_id or, if that is missing, "topic:partition:offset:time". It
//     is the same at every delivery.
//   - If no header names a partition key, the record's key is used, provided that it is printable text.
//     A key of other bytes still keeps its order.
//   - A tombstone has a nil payload. An empty value has an empty payload that is not nil.
//   - If a header is repeated, the last one counts.
//
// Publish sends a nil payload as an empty value, never as a tombstone.
//
// If a partition has too few replicas or no leader, its messages fail at once with
// [transport.ErrTopicUnavailable], from about ten seconds after the fault. The number in a
// reported loss includes compacted records and transaction markers.
//
// If a leader is killed or frozen, the clients move to the new one. A publish to a frozen leader
// waits for 20 seconds.
//
// # Faults
//
// If the brokers are unreachable or refuse the credentials, publishing fails after the delivery
// timeout, and relays and subscriptions wait. A relay tries an unavailable partition again every
// ten seconds. If one topic or a permission on it is missing, the relay still publishes the events of
// other topics.
//
// Without DescribeConfigs, Seambus cannot read a topic's size limit, retention and compaction. Too
// few replicas then pause the whole relay.
//
// If a topic is deleted and created again, groups read the new topic from its start, and report a
// loss. Before Kafka 2.8 you must restart their processes.
//
// The start checks that a group's topic for dead letters exists, but only for subscriptions that
// the file lists.
//
// Seambus renews a token after half of its lifetime, and AWS credentials five minutes before they
// expire. While it has no valid token, it treats the broker as unavailable. [Settings].ClientOptions
// sets other options of franz-go.
package kafka
