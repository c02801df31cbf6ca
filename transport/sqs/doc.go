// Package sqs sends events through Amazon SQS FIFO queues, alone or behind SNS FIFO topics.
//
// A topic has one of two forms. With one group, it is a single queue ([WithSoleGroup],
// [WithQueue]). With several groups, it is an SNS FIFO topic that sends to one queue per group
// ([WithFanout]). Queues are named <topic>_<group>.fifo, and SNS topics <topic>.fifo. The message
// group is the partition key or, without a key, the event's id. The deduplication id is the event's
// id.
//
// The message format is that of watermill-aws: metadata are attributes of type String, and the
// message's UUID is the attribute _watermill_message_uuid. SQS cannot store more than ten
// attributes, empty values, or bytes that are not text. The transport packs these into attributes
// of type Binary, and unpacks them when it receives the message.
//
// SQS charges for each call. So sends, deletes and changes of visibility of all goroutines share
// calls with up to ten entries. Message groups are handled in parallel, and each one in order. The
// transport extends the lease of a message until it is settled.
//
// A call sends only one message of each key. While handlers are slow, a subscription makes a call
// every half lease. Reading the lag costs one call, and reading the status two.
package sqs
