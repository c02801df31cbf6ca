package sqs_test

import (
	"testing"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/transport/sqs"
)

// A body may be a structured CloudEvent, or an SNS notification that contains the event. SQS has no
// content type, so the transport must recognize both by the body.
func TestBodyWithAWholeEventIsRead(t *testing.T) {
	t.Parallel()
	b := fakeaws.New()
	tr := open(t, b)
	b.MustCreate(queue, nil)
	const structured = `{"specversion":"1.0","id":"a","source":"/k","type":"order.placed","data":{"n":1}}`
	const notification = `{"Type":"Notification","MessageId":"a","TopicArn":"arn:aws:sns:us-east-1:000000000000:t.fifo","Message":"{\"n\":1}",` +
		`"MessageAttributes":{"ce_type":{"Type":"String","Value":"order.placed"}}}`
	foreign(t, b, "42", "one", structured)
	foreign(t, b, "42", sqs.Hash("two"), notification)
	sub, msgs := join(t, tr, 1)
	defer sub.Close()
	for range 2 {
		got := await.Receive(t, "a message comes", msgs)
		if got == nil {
			t.Fatal("nothing came")
		}
		env, err := event.FromMessage(got)
		if err != nil || env.ID != "a" || env.Type != "order.placed" || env.PartitionKey != "42" || string(env.Data) != `{"n":1}` {
			t.Errorf("%s is read as %+v, %v", got.Payload, env, err)
		}
		got.Ack()
	}
}
