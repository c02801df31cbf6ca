package watermillsqs_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/credentials"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/aws/smithy-go/middleware"

	"github.com/seambus/seambus/transport/watermillsqs"
)

// call answers a call of the SDK's client. It gets an input such as *awssqs.SendMessageInput, and
// returns the matching output.
type call func(ctx context.Context, input any) (output any, err error)

// settingsOn returns the default settings, with a client that gives all its calls to answer.
func settingsOn(answer call) *watermillsqs.Settings {
	last := middleware.InitializeMiddlewareFunc("fake", func(ctx context.Context, in middleware.InitializeInput, _ middleware.InitializeHandler) (middleware.InitializeOutput, middleware.Metadata, error) {
		out, err := answer(ctx, in.Parameters)
		return middleware.InitializeOutput{Result: out}, middleware.Metadata{}, err
	})
	s := watermillsqs.Driver().(*watermillsqs.Settings)
	s.Client = awssqs.New(
		awssqs.Options{Region: "us-east-1", Credentials: credentials.NewStaticCredentialsProvider("test", "test", "")},
		awssqs.WithAPIOptions(func(s *middleware.Stack) error { return s.Initialize.Add(last, middleware.After) }))
	return s
}

// fakeSQS has a FIFO queue for every name, and runs in a synctest bubble. It does not deduplicate.
type fakeSQS struct {
	mu       sync.Mutex
	messages []*stored
	receipts int
	changed  chan struct{} // closed and replaced after each call that may make a message available
}

type stored struct {
	sent        *awssqs.SendMessageInput
	receipt     string
	hiddenUntil time.Time
}

func newFakeSQS() *fakeSQS { return &fakeSQS{changed: make(chan struct{})} }

func (q *fakeSQS) answer(ctx context.Context, input any) (any, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if in, ok := input.(*awssqs.ReceiveMessageInput); ok {
		return q.receive(ctx, in)
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	close(q.changed)
	q.changed = make(chan struct{})
	switch in := input.(type) {
	case *awssqs.GetQueueUrlInput:
		return &awssqs.GetQueueUrlOutput{QueueUrl: in.QueueName}, nil
	case *awssqs.GetQueueAttributesInput:
		return &awssqs.GetQueueAttributesOutput{Attributes: q.counts(*in.QueueUrl)}, nil
	case *awssqs.SendMessageInput:
		q.messages = append(q.messages, &stored{sent: in})
		return new(awssqs.SendMessageOutput), nil
	case *awssqs.DeleteMessageInput:
		q.messages = slices.DeleteFunc(q.messages, func(m *stored) bool { return m.receipt == *in.ReceiptHandle })
		return new(awssqs.DeleteMessageOutput), nil
	case *awssqs.ChangeMessageVisibilityInput:
		for _, m := range q.messages {
			if m.receipt == *in.ReceiptHandle {
				m.hiddenUntil = inSeconds(in.VisibilityTimeout)
			}
		}
		return new(awssqs.ChangeMessageVisibilityOutput), nil
	default:
		return nil, fmt.Errorf("the fake does not know %T", input)
	}
}

func (q *fakeSQS) counts(url string) map[string]string {
	var visible, hidden int
	for _, m := range q.messages {
		switch {
		case *m.sent.QueueUrl != url:
		case m.hiddenUntil.After(time.Now()):
			hidden++
		default:
			visible++
		}
	}
	return map[string]string{
		"ApproximateNumberOfMessages":           strconv.Itoa(visible),
		"ApproximateNumberOfMessagesNotVisible": strconv.Itoa(hidden),
		"ApproximateNumberOfMessagesDelayed":    "0",
	}
}

func (q *fakeSQS) receive(ctx context.Context, in *awssqs.ReceiveMessageInput) (any, error) {
	for end := inSeconds(in.WaitTimeSeconds); ctx.Err() == nil; {
		found, changed := q.take(in)
		if found != nil || !time.Now().Before(end) {
			return &awssqs.ReceiveMessageOutput{Messages: found}, nil
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-time.After(time.Second / 4): // a lease may have expired
		}
	}
	return nil, ctx.Err()
}

// take hides and returns the first visible message that is the oldest of its group.
func (q *fakeSQS) take(in *awssqs.ReceiveMessageInput) (found []types.Message, changed <-chan struct{}) {
	q.mu.Lock()
	defer q.mu.Unlock()
	locked := make(map[string]bool)
	for _, m := range q.messages {
		if *m.sent.QueueUrl != *in.QueueUrl {
			continue
		}
		group := *m.sent.MessageGroupId
		if locked[group] || m.hiddenUntil.After(time.Now()) {
			locked[group] = true
			continue
		}
		q.receipts++
		m.receipt = strconv.Itoa(q.receipts)
		m.hiddenUntil = inSeconds(in.VisibilityTimeout)
		return []types.Message{{
			Body: m.sent.MessageBody, MessageAttributes: m.sent.MessageAttributes, ReceiptHandle: new(m.receipt),
			MessageId: new("message"), Attributes: map[string]string{"MessageGroupId": group, "MessageDeduplicationId": *m.sent.MessageDeduplicationId},
		}}, nil
	}
	return nil, q.changed
}

func inSeconds(n int32) time.Time { return time.Now().Add(time.Duration(n) * time.Second) }
