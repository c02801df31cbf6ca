package watermillsqs

import (
	"context"
	"strconv"
	"time"

	"github.com/ThreeDotsLabs/watermill"
	wmsqs "github.com/ThreeDotsLabs/watermill-aws/sqs"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/smithy-go/middleware"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/plainbody"
	"github.com/seambus/seambus/transport/internal/wmdriver"
	"github.com/seambus/seambus/transport/pubsub"
	"github.com/seambus/seambus/transport/sqs"
)

// queues is the transport.
type queues struct {
	*pubsub.Transport
	settings Settings
	urls     wmsqs.QueueUrlResolver
}

// newQueue describes the queues that the transport creates. They keep messages for 14 days.
var newQueue = wmsqs.QueueConfigAttributes{FifoQueue: true, MessageRetentionPeriod: "1209600"}

// Open does not call SQS. Queues are looked up or created on first use.
func (s *Settings) Open(ctx context.Context, needs transport.Needs) (transport.Transport, error) {
	return s.driver().Open(ctx, needs)
}

// Examine checks that the queues exist, and warns about attributes that can drop, delay or reorder
// events. See [transport.Examiner].
func (s *Settings) Examine(ctx context.Context, needs transport.Needs) error {
	return s.driver().Examine(ctx, needs)
}

// CreateMissing creates the queues of needs; see [transport.Creator].
func (s *Settings) CreateMissing(ctx context.Context, needs transport.Needs) error {
	return s.driver().CreateMissing(ctx, needs)
}

// Plan returns what CreateMissing would create; see [transport.Planner].
func (s *Settings) Plan(ctx context.Context, needs transport.Needs) ([]transport.Resource, error) {
	return s.driver().Plan(ctx, needs)
}

func (s *Settings) driver() wmdriver.Driver {
	planned := transport.Resource{Kind: "queue", Settings: map[string]any{
		"FifoQueue": strconv.FormatBool(bool(newQueue.FifoQueue)), "MessageRetentionPeriod": newQueue.MessageRetentionPeriod,
	}}
	return wmdriver.Driver{Scheme: scheme, Connect: s.open, Topic: s.queue, What: "queue %s", New: planned, Creates: s.Create}
}

func (s *Settings) open(ctx context.Context, needs transport.Needs) (wmdriver.Broker, error) {
	if err := s.Check(); err != nil {
		return nil, err
	}
	q := &queues{settings: *s, urls: wmsqs.NewGetQueueUrlByNameUrlResolver(wmsqs.GetQueueUrlByNameUrlResolverConfig{})}
	if s.Client == nil {
		client, _, err := sqs.Connect(ctx, s.Region, s.Endpoint)
		if err != nil {
			return nil, err
		}
		q.settings.Client = client.(*awssqs.Client)
	}
	pub, err := wmsqs.NewPublisher(wmsqs.PublisherConfig{
		OptFns: q.options(), QueueUrlResolver: q.urls, CreateQueueConfig: newQueue, DoNotCreateQueueIfNotExists: !s.Create,
		Marshaler: marshaler{s.Marshaler}, GenerateSendMessageInput: sendInput,
	}, watermill.NopLogger{})
	if err != nil {
		return nil, err
	}
	q.Transport, err = pubsub.New(pubsub.Config{
		Name: scheme, Publisher: publisher{pub}, Subscriber: q.subscriber, Ordered: true,
		Limits: s.Capabilities().Limits, Topic: q.settings.queue, Logger: needs.Logger,
	})
	return q, err
}

// callTimeout limits a call to SQS, including a long poll.
const callTimeout = 45 * time.Second

// options makes Watermill's clients copies of ours. Their calls get a deadline, because Watermill
// would wait forever on a silent connection.
func (q *queues) options() []func(*awssqs.Options) {
	deadline := middleware.InitializeMiddlewareFunc("SeambusDeadline",
		func(ctx context.Context, in middleware.InitializeInput, next middleware.InitializeHandler) (middleware.InitializeOutput, middleware.Metadata, error) {
			ctx, cancel := context.WithTimeout(ctx, callTimeout)
			defer cancel()
			return next.HandleInitialize(ctx, in)
		})
	return []func(*awssqs.Options){
		func(o *awssqs.Options) { *o = q.settings.Client.Options() },
		func(o *awssqs.Options) { o.HTTPClient = plainbody.Client{Next: o.HTTPClient} }, // Client may be the program's own
		awssqs.WithAPIOptions(func(s *middleware.Stack) error { return s.Initialize.Add(deadline, middleware.Before) }),
	}
}

func (q *queues) Capabilities() transport.Capabilities { return q.settings.Capabilities() }
func (q *queues) Locate(topic, group string) string    { return q.settings.Locate(topic, group) }

func (q *queues) Names() (topics, groups map[string]string) { return q.settings.Names() }
