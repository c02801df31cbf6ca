package watermillsqs

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/ThreeDotsLabs/watermill"
	wmsqs "github.com/ThreeDotsLabs/watermill-aws/sqs"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/aws/aws-sdk-go-v2/aws"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/wmdriver"
	"github.com/seambus/seambus/transport/sqs"
)

// subscriber runs several receive loops of Watermill's subscriber on one queue. It also renews the
// leases of their messages, which Watermill does not do.
type subscriber struct {
	inner    *wmsqs.Subscriber
	queues   *queues
	log      watermill.LoggerAdapter
	lease    time.Duration
	receipts sync.Map // receipt handles by *message.Message, from Unmarshal until hold
	loops    sync.WaitGroup
}

func (q *queues) subscriber(_ string, log watermill.LoggerAdapter) (_ message.Subscriber, err error) {
	s := &subscriber{queues: q, log: log, lease: q.settings.Lease.Truncate(time.Second)}
	s.inner, err = wmsqs.NewSubscriber(wmsqs.SubscriberConfig{
		AWSConfig: aws.Config{Credentials: q.settings.Client.Options().Credentials}, OptFns: q.options(),
		QueueUrlResolver: q.urls, QueueConfigAttributes: newQueue, GenerateReceiveMessageInput: s.receiveInput, Unmarshaler: s,
	}, log)
	return s, err
}

func (s *subscriber) Subscribe(ctx context.Context, queue string) (<-chan *message.Message, error) {
	if s.queues.settings.Create {
		if err := s.inner.SubscribeInitializeWithContext(ctx, queue); err != nil {
			return nil, err
		}
	}
	url, err := s.queues.find(ctx, queue)
	if err != nil {
		return nil, err
	}
	out := make(chan *message.Message)
	for range s.queues.settings.Receivers {
		in, err := s.inner.Subscribe(ctx, queue)
		if err != nil {
			return nil, err
		}
		s.loops.Go(func() {
			for msg := range in {
				s.hold(url, msg, out)
			}
		})
	}
	go func() {
		s.loops.Wait()
		close(out)
	}()
	return out, nil
}

// receiveInput asks for one message, because the leases of further ones could not be renewed.
func (s *subscriber) receiveInput(_ context.Context, url wmsqs.QueueURL) (*awssqs.ReceiveMessageInput, error) {
	return &awssqs.ReceiveMessageInput{
		QueueUrl: new(string(url)), MaxNumberOfMessages: 1, MessageAttributeNames: []string{"All"},
		MessageSystemAttributeNames: []types.MessageSystemAttributeName{types.MessageSystemAttributeNameAll},
		VisibilityTimeout:           int32(s.lease.Seconds()), WaitTimeSeconds: int32(s.queues.settings.LongPoll.Seconds()),
	}, nil
}

func (s *subscriber) Unmarshal(m *types.Message) (*message.Message, error) {
	msg, err := sqs.Marshaler{}.Unmarshal(m)
	if own := s.queues.settings.Marshaler; own != nil && err == nil {
		raw := msg
		if msg, err = wmdriver.Unmarshal(m, own.Unmarshal, sqs.Marshaler{}.Unmarshal); err == nil {
			msg.UUID = cmp.Or(msg.UUID, raw.UUID)
			if key := transport.Key(raw); transport.Key(msg) == "" && key != "" && key != msg.UUID {
				msg.Metadata[event.MetaPartitionKey] = key
			}
		}
	}
	if err == nil {
		s.receipts.Store(msg, m.ReceiptHandle)
	}
	return msg, err
}

// hold passes a message on, and keeps it invisible until Watermill is done with it. If the lease
// expires, the message's context ends.
func (s *subscriber) hold(url *string, msg *message.Message, out chan<- *message.Message) {
	receipt, _ := s.receipts.LoadAndDelete(msg)
	hide := func(ctx context.Context, d time.Duration) error {
		ctx, cancel := context.WithTimeout(ctx, min(s.lease/2, 5*time.Second))
		defer cancel()
		_, err := s.queues.settings.Client.ChangeMessageVisibility(ctx, &awssqs.ChangeMessageVisibilityInput{
			QueueUrl: url, ReceiptHandle: receipt.(*string), VisibilityTimeout: int32(d.Seconds()),
		})
		return err
	}
	ctx, lose := context.WithCancel(msg.Context())
	defer lose()
	msg.SetContext(ctx)
	expiry := time.AfterFunc(s.lease, lose)
	for ctx.Err() == nil {
		select {
		case out <- msg:
			out = nil
		case <-ctx.Done():
		case began := <-time.After(s.lease / 4):
			if err := hide(ctx, s.lease); err != nil {
				s.log.Error("renew the lease", err, nil)
			} else if expiry.Stop() {
				expiry.Reset(s.lease - time.Since(began))
			}
		}
	}
	if leased, unhandled := expiry.Stop(), msg.Nack(); leased && unhandled { // a shutdown
		if err := hide(context.WithoutCancel(ctx), 0); err != nil {
			s.log.Error("return the message", err, nil)
		}
	}
}

func (s *subscriber) Close() error {
	defer s.loops.Wait()
	return s.inner.Close()
}
