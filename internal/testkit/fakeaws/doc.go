// Package fakeaws is a fake of SQS and of SNS FIFO for tests and benchmarks. A [Broker] has the
// methods of the SDK's clients, which also work in a testing/synctest bubble, and it answers the
// real SDK over HTTP. Tests can inject [Faults].
//
// The fake is written from AWS's developer guides and API references. It was never compared with
// AWS itself. Each broker follows these rules:
//
//	subject          | AWS's rule, which the fake follows
//	-----------------+------------------------------------------------------------------------------
//	order            | The messages of a group are received in the order in which they arrived.
//	one receive      | It returns as many messages of one group as it can, then those of others.
//	locked groups    | A group with a message in flight gives no message to another receive.
//	look-ahead       | A receive finds only groups that are among the first 120,000 messages.
//	in flight        | With 120,000 messages in flight, a receive returns nothing, and no error.
//	defaults         | A receive without a visibility timeout or a wait time uses the queue's.
//	attributes       | An answer has only the attributes that the call has named.
//	attempt id       | For five minutes a repeated receive returns the same messages and handles,
//	                 | and restarts their timeout, unless one of them was deleted or changed.
//	receipt handle   | Each receive gives a new one. It is stale when the message is visible again.
//	12 hours         | A change of visibility that ends later after the receive is refused.
//	deduplication    | For five minutes a repeated id is accepted and dropped, even if the first
//	                 | message was deleted. The scope is the queue or topic, or with high throughput
//	                 | the group. Deduplication by content hashes only the body.
//	batches          | Up to ten entries with distinct ids, and 1 MiB in all; on SNS 256 KiB by
//	                 | default. Entries behind a failed one take effect, also in the same group.
//	messages         | The characters of XML, a body that is not empty, ten attributes with valid
//	                 | names, ids of 128 characters, and no delay except that of the queue.
//	retention        | An older message is deleted, even if it is in flight.
//	redrive policy   | The receive after the last allowed one moves the message, and its group goes
//	                 | on. The moved message has its old id as the deduplication id.
//	creation         | A queue, topic or subscription that exists with other attributes is an error.
//	                 | The name of a deleted queue is not free for 60 seconds.
//	delivery by SNS  | SNS drops a message without an error if the queue is missing, its policy does
//	                 | not name the topic, it refuses the message, or a filter does. Without raw
//	                 | delivery, SNS wraps the message.
//	standard queues  | Their messages have no groups, deduplication ids or sequence numbers, and
//	                 | their receives no attempt id.
//	lists            | Topics and subscriptions come in pages. The fake's have two entries.
//
// In other cases AWS may choose. [New] takes the plain choice, for benchmarks and for tests that
// count calls. [NewSeeded] takes bad choices by its seed:
//
//	AWS may                         | New              | NewSeeded
//	--------------------------------+------------------+--------------------------------------------
//	begin an answer with any group  | the oldest       | the oldest, or any other
//	return fewer messages           | never            | one answer of 4
//	return none although some wait  | never            | one short poll of 2, one long poll of 50
//	answer a poll whose caller left | never            | one of 2; its messages stay hidden
//	count 12 hours from the request | from the answer  | from the request
//	fail an entry of a batch        | never            | one of 50; half of these take effect
//	list results in any order       | in order         | shuffled
//	refuse a stale handle           | with one code    | with one of three codes; a delete may also
//	                                |                  | report success and delete nothing
//	repeat a deleted message        | never            | on a standard queue, one of 10
//	throttle SQS                    | never            | above 300 calls a second for each action
//	                                |                  | and queue, or with high throughput group
//	throttle SNS                    | never            | above 300 messages a second for a group, or
//	                                |                  | without high throughput 3,000 for a topic
//	throttle a group in a batch     | never            | its entries, or the whole call
//	count messages late             | exact            | as they were up to 60 s ago, so a later
//	                                |                  | answer can be older than an earlier one
//	not know a new queue            | knows it         | for 1 s
//	apply a queue's attribute late  | at once          | after up to 60 s
//	apply a filter of SNS late      | at once          | after up to 15 minutes
//	accept for a deleted queue      | never            | for up to 60 s; the messages are lost
//	deliver from SNS late           | at once          | after up to 0.1 s, in each group's order
//
// The fake has no fair queues, rights, KMS keys or CloudWatch, no quotas of a region, and none
// for calls that manage queues and topics. A FIFO queue never repeats a message that was deleted in time, and
// SNS never loses one that passes a filter.
//
// Read fake.go, queue.go and choose.go first. sqs.go, send.go, receive.go, sns.go and publish.go
// have the operations, and inspect.go what only tests can do.
package fakeaws
