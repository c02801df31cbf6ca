// Package sqs sends events through Amazon SQS FIFO queues, alone or behind SNS FIFO topics. It also
// reads the standard queues of other programs; see [Queue.Name].
//
// A topic has one of two forms. With one group, it is a single queue ([WithSoleGroup],
// [WithQueue]). With several groups, it is an SNS FIFO topic that sends to one queue per group
// ([WithFanout]). Without SNS, the producer and a new group must both name the queue. After a switch to
// SNS, an outbox keeps its events until the queue that it sent to is subscribed.
//
// Queues are named <topic>_<group>.fifo, and SNS topics <topic>.fifo. The message
// group is the partition key or, without a key, the event's id. The deduplication id is a hash of the
// event's id and source. On an external queue it is the event's id.
//
// The message format is that of watermill-aws: metadata are attributes of type String, and the
// message's UUID is the attribute _watermill_message_uuid. SQS cannot store more than ten
// attributes, empty values, or bytes that are not text. The transport packs these, and unpacks
// them when it receives the message. docs/reference/sqs.md describes the format.
//
// Another producer's message has no such UUID. It gets its ce_id, the id that a bridge has chosen, or
// the id that [Queue.DeduplicationIDs] chooses. Otherwise its UUID is empty.
//
// SQS charges for each call. So sends, deletes and changes of visibility of all goroutines share
// calls with up to ten entries. Message groups are handled in parallel, and each one in order. The
// transport extends the lease of a message until it is settled.
//
// A call sends only one message of each key. While handlers are slow, a subscription makes a call
// every half lease. Reading the lag costs one call, and reading the status two.
//
// At a price of USD 0.50 for a million calls, a million events cost about USD 0.17 if each call
// carries a full batch, and USD 1.50 if it carries one event. An idle subscription makes a call
// every 20 s.
//
// # Queues and SNS topics
//
// The settings create and alter may add entries to a queue's policy, but they never remove any.
//
// An event that waits for a retry is received again about every 20 seconds. SQS counts each of
// these receives, for this event and for the events behind it. A redrive policy must allow for
// these receives.
//
// SNS cannot deliver to a queue that is encrypted with the key alias/aws/sqs. `seambus check`
// cannot judge other KMS keys, complex policies, or the policies of an AWS organization.
//
// To use an SNS topic of another account or region, name it in topic_arns. The topic's policy must
// allow your account sns:ListSubscriptionsByTopic and sns:GetTopicAttributes, and sns:Publish for a
// producer or sns:Subscribe for a consumer. A topic policy cannot contain sns:GetSubscriptionAttributes
// or sns:SetSubscriptionAttributes. Grant these in the consumer's IAM policy, and create the SNS
// subscription from the account that owns the queue, so that this account owns the subscription.
//
// A producer checks once a minute, while it publishes, that its SNS topic has a subscription whose queue
// exists. Otherwise its events wait in the outbox. SNS drops those that are published before the check
// notices. A queue on which the producer has no permissions is assumed to exist.
//
// If an attribute contains a quote, a backslash or a control character, SNS does not deliver the
// message to subscriptions that have a filter. Seambus avoids this by packing such values. `seambus
// bridge` copies attributes unchanged, so it leaves such a message in its queue while a filter exists.
// Without raw message delivery, an event with packed attributes becomes a dead letter.
//
// # Limits
//
//   - A deleted queue cannot be created again for 60 seconds.
//   - A shutdown waits for the running receive call. If drain_timeout is shorter than long_poll,
//     that call may still take messages, and these stay invisible to other processes for the time
//     of lease.
//   - Queues that were created before August 2025 accept 256 KiB; alter raises this limit. To
//     raise the limit of an existing SNS topic, first raise MaximumMessageSize of its queues, and
//     then that of the topic.
//   - A missing queue, permission or KMS key stops only the events of that topic; the relay publishes
//     the others. Throttling and wrong credentials pause the whole relay.
//   - A service without subscriptions does not call AWS before it publishes its first event. So its
//     start cannot find a wrong address.
package sqs
