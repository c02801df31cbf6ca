package sqs

import (
	"github.com/ThreeDotsLabs/watermill/message"
	sqstypes "github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

// Marshaler lets a watermill-aws publisher or subscriber use this transport's wire format, which
// extends Watermill's with support for more than ten headers, empty values and binary payloads.
type Marshaler struct {
	// DeduplicationIDs is as in [Queue].
	DeduplicationIDs string
}

// Marshal converts a message. The result has MessageGroupId and MessageDeduplicationId in its
// Attributes. The error is always nil.
func (Marshaler) Marshal(msg *message.Message) (*sqstypes.Message, error) {
	p := pack(msg, false)
	return &sqstypes.Message{Body: &p.body, MessageAttributes: p.attrs, Attributes: map[string]string{
		string(sqstypes.MessageSystemAttributeNameMessageGroupId):         p.group,
		string(sqstypes.MessageSystemAttributeNameMessageDeduplicationId): *p.sourceDedup(),
	}}, nil
}

// Unmarshal is the reverse of Marshal. It also reads messages of other producers. The error is
// always nil.
func (m Marshaler) Unmarshal(received *sqstypes.Message) (*message.Message, error) {
	return read(received, m.DeduplicationIDs), nil
}
