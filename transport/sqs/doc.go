// Package sqs is the transport for Amazon SQS FIFO queues, optionally behind SNS FIFO topics. It
// can also read standard queues from external producers; see [Queue.Name].
//
// A topic with one group is a single queue, which the producer and a new group must both declare
// ([WithQueue], [WithSoleGroup]). A topic with several groups is an SNS FIFO topic that fans out to
// one queue per group ([WithFanout]). After a topic is switched to SNS, an outbox holds back its
// events until the queue that it previously sent to is subscribed.
//
// By default, queues are named <topic>_<group>.fifo, and SNS topics <topic>.fifo.
//
// # Wire format
//
// The message group is the partition key, or the event's ID if there is no key. The deduplication
// ID is a hash of the event's ID and source, except on an external queue, where it is the event's
// ID.
//
// The format is compatible with watermill-aws: metadata is stored in String attributes, and the
// message's UUID in the _watermill_message_uuid attribute. SQS does not support more than ten
// attributes, empty values or binary data, so the transport packs these when sending and unpacks
// them when receiving. See docs/reference/sqs.md for details.
//
// The UUID of an external producer's message is its ce_id, the ID chosen by a bridge, or the ID
// selected by [Queue.DeduplicationIDs]. Otherwise, it is empty.
//
// # Delivery and cost
//
// Different message groups are handled in parallel, and each one in order. The transport extends a
// message's lease (its visibility timeout) until it is settled.
//
// SQS charges per request, so sends, deletes and visibility changes from all goroutines are
// combined into batches of up to ten. A send batch contains at most one message per key. At USD
// 0.50 per million requests, a million events cost about USD 0.17 with full batches, and USD 1.50
// with one event per request.
//
// An idle subscription makes one request every 20 seconds, and one with slow handlers makes a
// request every half lease. Reading the lag takes one request, and reading the status takes two.
//
// # Queues and SNS topics
//
// The create and alter settings may add statements to a queue's policy, but never remove any.
//
// An event that is waiting for a retry is received again about every 20 seconds. Each time, SQS
// increments the receive count of that event and of those behind it, so a redrive policy must allow
// for these receives.
//
// SNS cannot deliver to a queue that is encrypted with the alias/aws/sqs key. `seambus check`
// cannot evaluate other KMS keys, complex policies, or AWS Organizations policies.
//
// To use an SNS topic in another account or region, list it in topic_arns. The topic's policy must
// grant your account sns:ListSubscriptionsByTopic and sns:GetTopicAttributes, plus sns:Publish for
// a producer or sns:Subscribe for a consumer. A topic policy cannot contain
// sns:GetSubscriptionAttributes or sns:SetSubscriptionAttributes. Grant these in the consumer's IAM
// policy, and create the SNS subscription from the account that owns the queue, so that this
// account owns the subscription.
//
// While it publishes, a producer checks once per minute that its SNS topic has a subscription whose
// queue exists. If not, its events wait in the outbox, but SNS drops those published before the
// check notices. A queue on which the producer has no permissions is assumed to exist.
//
// If an attribute contains a quote, a backslash or a control character, SNS does not deliver the
// message to subscriptions that have a filter. Seambus avoids this by packing such values. `seambus
// bridge` copies attributes unchanged, so it leaves such a message in its queue while a filter
// exists. Without raw message delivery, an event with packed attributes becomes a dead letter.
//
// # Limits
//
//   - A deleted queue cannot be recreated for 60 seconds.
//   - Shutdown waits for the current long poll. If drain_timeout is shorter than long_poll, that
//     request may still receive messages, which then stay invisible to other processes until their
//     lease expires.
//   - Queues created before August 2025 accept 256 KiB; the alter setting raises this limit. To
//     raise the limit of an existing SNS topic, raise MaximumMessageSize on its queues first, and
//     then on the topic.
//   - A missing queue, permission or KMS key blocks only the affected topic, and the relay keeps
//     publishing the others. Throttling and invalid credentials pause the whole relay.
//   - A service without subscriptions does not call AWS until it publishes its first event, so a
//     wrong endpoint is not detected at startup.
package sqs
