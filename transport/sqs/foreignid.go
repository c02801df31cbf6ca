package sqs

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/aws/aws-sdk-go-v2/aws"
	sqstypes "github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/transport/internal/sqsapi"
)

// Metadata that is added to messages from producers other than this transport and watermill-aws.
// The names are those that watermill-aws uses.
const (
	// MetaGroupID contains the MessageGroupId.
	MetaGroupID = "MessageGroupId"
	// MetaDedupID contains the MessageDeduplicationId, which may also be the message's UUID; see
	// [Queue.DeduplicationIDs].
	MetaDedupID = header.SQSDedupID
)

// attrMessageID is the attribute in which a bridge passes on the id that it has chosen for a message.
const attrMessageID = "seambus_message_id"

// keylessGroup begins the message group that a bridge gives to a foreign message without one. It is not a key.
const keylessGroup = "seambus-keyless-"

func checkIDs(ids string) error {
	if ids != "" && sqsapi.IDHeader(ids) == "" {
		return fmt.Errorf("deduplication ids are %.40q, want %s or %s", ids, sqsapi.UniqueIDs, sqsapi.ReusedIDs)
	}
	return nil
}

// readForeign gives the message of another producer its properties, its key, and its id if that is
// known. ids is the queue's [Queue.DeduplicationIDs].
//
// A message of a FIFO queue has two ids, and each can be wrong: a producer may use a deduplication id
// again for a new event, and a message that it sends again gets a new message id. So without the
// setting the message has no id, and keeps both.
func readForeign(msg *message.Message, m *sqstypes.Message, ids string) {
	md := msg.Metadata
	if md[header.SQSMessageID] == "" { // otherwise it is a dead letter with the properties of the original
		addProperties(md, m)
	}
	if md[event.MetaPartitionKey] == "" && md[MetaGroupID] != "" && !strings.HasPrefix(md[MetaGroupID], keylessGroup) {
		md[event.MetaPartitionKey] = md[MetaGroupID]
	}
	messageID, dedup := cmp.Or(md[header.SQSMessageID], aws.ToString(m.MessageId)), md[MetaDedupID]
	switch {
	case md[event.MetaID] != "":
		msg.UUID = md[event.MetaID]
	case ids == sqsapi.UniqueIDs && dedup != "":
		msg.UUID = dedup
	case md[attrMessageID] != "":
		msg.UUID = md[attrMessageID]
	case ids == sqsapi.ReusedIDs || dedup == "":
		msg.UUID = messageID
	default:
		md[header.SQSMessageID] = messageID
	}
}

// addProperties adds what SQS knows about another producer's message, for a decoder. An attribute of the
// same name stays, except for the group and the deduplication id.
func addProperties(md message.Metadata, m *sqstypes.Message) {
	add := func(name, value string) {
		if _, taken := md[name]; value != "" && !taken {
			md[name] = value
		}
	}
	delete(md, MetaGroupID)
	delete(md, MetaDedupID)
	add("MessageId", aws.ToString(m.MessageId))
	for _, name := range []string{MetaGroupID, MetaDedupID, "SentTimestamp", "SequenceNumber", "SenderId", "AWSTraceHeader"} {
		add(name, m.Attributes[name])
	}
}
