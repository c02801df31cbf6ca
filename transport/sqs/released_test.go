package sqs_test

import (
	"strconv"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	sqstypes "github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/internal/testkit/released"
)

func TestReleasedMessagesAreRead(t *testing.T) {
	t.Parallel()
	released.Messages(t, "sqs", func(t *testing.T, events []*event.Envelope, entries []sqstypes.SendMessageBatchRequestEntry) {
		b := fakeaws.New()
		_, msgs := join(t, open(t, b), 1)
		for i := range entries {
			entries[i].Id = aws.String(strconv.Itoa(i))
		}
		out, err := b.SendMessageBatch(t.Context(), &awssqs.SendMessageBatchInput{QueueUrl: urlOf(t, b, queue), Entries: entries})
		if err != nil || len(out.Failed) > 0 {
			t.Fatalf("%+v, %v", out, err)
		}
		released.Receive(t, events, msgs)
	})
}
