package watermillsqs

import (
	"context"
	"errors"

	wmsqs "github.com/ThreeDotsLabs/watermill-aws/sqs"
	"github.com/ThreeDotsLabs/watermill/message"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/aws/smithy-go"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/sqsapi"
	"github.com/seambus/seambus/transport/sqs"
)

const (
	maxAttributes = 10
	groupID       = types.MessageSystemAttributeNameMessageGroupId
	dedupID       = types.MessageSystemAttributeNameMessageDeduplicationId
)

// marshaler adds the ids that a FIFO queue needs to the result of the program's marshaler.
type marshaler struct{ own wmsqs.Marshaler }

func (m marshaler) Marshal(msg *message.Message) (*types.Message, error) {
	out, err := sqs.Marshaler{}.Marshal(msg)
	if err != nil || m.own == nil {
		return out, err
	}
	own, err := m.own.Marshal(msg)
	if err != nil {
		return nil, err
	}
	if n := len(own.MessageAttributes); n > maxAttributes {
		return nil, &transport.LimitError{ID: msg.UUID, Limit: "attributes of the marshaler", Max: maxAttributes, Got: n}
	}
	out.Body, out.MessageAttributes = own.Body, own.MessageAttributes
	return out, nil
}

func sendInput(_ context.Context, url wmsqs.QueueURL, m *types.Message) (*awssqs.SendMessageInput, error) {
	return &awssqs.SendMessageInput{
		QueueUrl: new(string(url)), MessageBody: m.Body, MessageAttributes: m.MessageAttributes,
		MessageGroupId: new(m.Attributes[string(groupID)]), MessageDeduplicationId: new(m.Attributes[string(dedupID)]),
	}, nil
}

// publisher tells an outbox what an error means. After an error of one queue, the outbox tries again
// without stopping other keys.
type publisher struct{ *wmsqs.Publisher }

func (p publisher) Publish(queue string, msgs ...*message.Message) error {
	err := p.Publisher.Publish(queue, msgs...)
	call, called := errors.AsType[*smithy.OperationError](err)
	if !called || sqsapi.OnlyThisTopic(err) {
		return err
	}
	classified := sqsapi.OfCall(err)
	if transport.Permanent(classified) && call.Operation() != "SendMessage" { // the queue is the cause, not the message
		return err
	}
	return classified
}
