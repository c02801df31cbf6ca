package watermillsqs

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill"
	wmsqs "github.com/ThreeDotsLabs/watermill-aws/sqs"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/aws/aws-sdk-go-v2/aws"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/aws/smithy-go/middleware"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/reach"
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
	closing  atomic.Bool

	mu        sync.Mutex
	unhandled []receipt // of the messages that Close returns to the queue
}

// receipt identifies one delivery of a message.
type receipt struct{ queueURL, handle *string }

func (q *queues) subscriber(_ string, log watermill.LoggerAdapter) (message.Subscriber, error) {
	return q.newSubscriber(log)
}

func (q *queues) newSubscriber(log watermill.LoggerAdapter) (_ *subscriber, err error) {
	s := &subscriber{queues: q, log: log, lease: q.settings.Lease.Truncate(time.Second)}
	options := append(q.options(), awssqs.WithAPIOptions(s.refuseLateReceives))
	s.inner, err = wmsqs.NewSubscriber(wmsqs.SubscriberConfig{
		AWSConfig: aws.Config{Credentials: q.settings.Client.Options().Credentials}, OptFns: options,
		QueueUrlResolver: q.urls, QueueConfigAttributes: newQueue, GenerateReceiveMessageInput: s.receiveInput, Unmarshaler: s,
	}, log)
	return s, err
}

// refuseLateReceives lets no receive call begin after Close. Watermill's loop may make one before
// its context ends. SQS would hide a message for a lease, and the answer would be dropped.
func (s *subscriber) refuseLateReceives(stack *middleware.Stack) error {
	refuse := func(ctx context.Context, in middleware.InitializeInput, next middleware.InitializeHandler) (middleware.InitializeOutput, middleware.Metadata, error) {
		if _, receives := in.Parameters.(*awssqs.ReceiveMessageInput); receives && s.closing.Load() {
			return middleware.InitializeOutput{}, middleware.Metadata{}, context.Canceled
		}
		return next.HandleInitialize(ctx, in)
	}
	return stack.Initialize.Add(middleware.InitializeMiddlewareFunc("SeambusClosing", refuse), middleware.Before)
}

func (s *subscriber) Subscribe(ctx context.Context, queue string) (<-chan *message.Message, error) {
	messages, err := s.subscribe(ctx, queue)
	return messages, reach.AWS(err)
}

func (s *subscriber) subscribe(ctx context.Context, queue string) (<-chan *message.Message, error) {
	if s.queues.settings.Create {
		if err := s.inner.SubscribeInitializeWithContext(ctx, queue); err != nil {
			return nil, err
		}
	}
	finding, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	url, err := s.queues.find(finding, queue)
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
	standard := sqs.Marshaler{DeduplicationIDs: s.queues.settings.DeduplicationIDs}
	msg, err := standard.Unmarshal(m)
	if own := s.queues.settings.Marshaler; own != nil && err == nil {
		raw := msg
		if msg, err = wmdriver.Unmarshal(m, own.Unmarshal, standard.Unmarshal); err == nil {
			complete(msg, raw, aws.ToString(m.MessageId))
		}
	}
	if err == nil {
		s.receipts.Store(msg, m.ReceiptHandle)
	}
	return msg, err
}

// complete gives the result of the program's marshaler the id and the key of raw, if it has none.
func complete(msg, raw *message.Message, messageID string) {
	if msg.UUID == "" || msg.UUID == messageID { // Watermill's marshaler falls back on the message id
		msg.UUID = raw.UUID
	}
	if msg.UUID == "" { // its dead letter needs both ids
		for _, name := range []string{sqs.MetaDedupID, header.SQSMessageID} {
			msg.Metadata[name] = raw.Metadata[name]
		}
	}
	if key := transport.Key(raw); transport.Key(msg) == "" && key != "" && key != msg.UUID {
		msg.Metadata[event.MetaPartitionKey] = key
	}
}

// hold passes a message on, and keeps it invisible until Watermill is done with it. If the lease
// expires, the message's context ends.
func (s *subscriber) hold(url *string, msg *message.Message, out chan<- *message.Message) {
	handle, _ := s.receipts.LoadAndDelete(msg)
	held := receipt{url, handle.(*string)}
	ctx, lose := context.WithCancel(msg.Context())
	defer lose()
	msg.SetContext(ctx)
	// Close does not cancel a renewal, because it could still reach SQS after the message's return.
	renewals, cancel := context.WithCancel(context.WithoutCancel(ctx))
	context.AfterFunc(ctx, func() {
		if !s.closing.Load() {
			cancel()
		}
	})
	defer cancel()
	expiry := time.AfterFunc(s.lease, lose)
	for ctx.Err() == nil {
		select {
		case out <- msg:
			out = nil
		case <-ctx.Done():
		case began := <-time.After(s.lease / 4):
			if err := s.hide(renewals, held, s.lease); err != nil {
				s.log.Error("renew the lease", err, nil)
			} else if expiry.Stop() {
				expiry.Reset(s.lease - time.Since(began))
			}
		}
	}
	if leased, unhandled := expiry.Stop(), msg.Nack(); leased && unhandled { // a shutdown
		s.mu.Lock()
		defer s.mu.Unlock()
		s.unhandled = append(s.unhandled, held)
	}
}

// hide makes a message invisible for d from now on.
func (s *subscriber) hide(ctx context.Context, r receipt, d time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, min(s.lease/2, 5*time.Second))
	defer cancel()
	_, err := s.queues.settings.Client.ChangeMessageVisibility(ctx, &awssqs.ChangeMessageVisibilityInput{
		QueueUrl: r.queueURL, ReceiptHandle: r.handle, VisibilityTimeout: int32(d.Seconds()),
	})
	return err
}

// Close ends the loops, and then returns their unhandled messages to the queue.
func (s *subscriber) Close() error {
	s.closing.Store(true)
	err := s.inner.Close()
	s.loops.Wait()

	s.mu.Lock()
	unhandled := s.unhandled
	s.unhandled = nil
	s.mu.Unlock()
	// A loop without a message was in a long poll, which SQS continues although it is cancelled. Such
	// a poll would take a returned message and hide it for a new lease, so it must end first.
	var delay time.Duration
	if len(unhandled) < s.queues.settings.Receivers {
		delay = min(s.queues.settings.LongPoll+time.Second, s.lease)
	}
	var returns sync.WaitGroup
	for _, r := range unhandled {
		returns.Go(func() {
			if err := s.hide(context.Background(), r, delay); err != nil {
				s.log.Error("return the message", err, nil)
			}
		})
	}
	returns.Wait()
	return err
}
