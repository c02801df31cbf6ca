package stand

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"time"

	"github.com/ThreeDotsLabs/watermill"
	wmsqs "github.com/ThreeDotsLabs/watermill-aws/sqs"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	sqstypes "github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqs"
)

// SQSGroup is the only group of each topic on [SQS].
const SQSGroup = "billing0"

// SQS is the project's fake of SQS. It runs in this process, and clients reach it with the AWS SDK
// over HTTP on loopback.
type SQS struct {
	fake   *fakeaws.Broker
	server *httptest.Server
	conns  *http.Transport
}

// NewSQS starts a fake with a queue for each of [KafkaTopic] and the other topics.
func NewSQS(away Distance, others ...string) *SQS {
	s := &SQS{fake: fakeaws.New(), conns: &http.Transport{DialContext: away.DialContext, MaxIdleConnsPerHost: 256}}
	for _, topic := range append([]string{KafkaTopic}, others...) {
		s.fake.MustCreate(queueOf(topic), map[string]string{
			"DeduplicationScope": "messageGroup", "FifoThroughputLimit": "perMessageGroupId", "MessageRetentionPeriod": "1209600",
		})
	}
	s.server = httptest.NewServer(s.fake)
	return s
}

func queueOf(topic string) string { return topic + "_" + SQSGroup + ".fifo" }

// Close stops the fake.
func (s *SQS) Close() {
	s.conns.CloseIdleConnections()
	s.server.CloseClientConnections()
	_ = s.server.Config.Close() // the server's own Close would wait for long polls
}

// Requests returns the number of requests so far.
func (s *SQS) Requests() (n int) {
	for _, calls := range s.fake.Calls() {
		n += calls
	}
	return n
}

func (s *SQS) config() aws.Config {
	return aws.Config{
		Region: "eu-central-1", Credentials: credentials.NewStaticCredentialsProvider("test", "test", ""),
		BaseEndpoint: &s.server.URL, HTTPClient: &http.Client{Transport: s.conns},
	}
}

// Transport returns the transport sqs with its defaults.
func (s *SQS) Transport(context.Context) (transport.Transport, error) {
	return sqs.New(awssqs.NewFromConfig(s.config()), sqs.WithSoleGroup(SQSGroup))
}

// Address returns the value of the key transport for another process. It gives this process, and so its
// children, the credentials of the fake.
func (s *SQS) Address(longPoll time.Duration) (string, error) {
	err := errors.Join(os.Setenv("AWS_ACCESS_KEY_ID", "test"), os.Setenv("AWS_SECRET_ACCESS_KEY", "test"))
	return fmt.Sprintf("{sqs: {region: eu-central-1, endpoint: %q, sole_group: %s, long_poll: %v}}", s.server.URL, SQSGroup, longPoll), err
}

// WatermillTopic returns the name of the queue.
func (*SQS) WatermillTopic() string { return queueOf(KafkaTopic) }

// WatermillPublisher returns watermill-aws's publisher, which sends the partition key as the message's group.
func (s *SQS) WatermillPublisher() (message.Publisher, error) {
	return wmsqs.NewPublisher(wmsqs.PublisherConfig{
		AWSConfig: s.config(), DoNotCreateQueueIfNotExists: true,
		GenerateSendMessageInput: func(ctx context.Context, url wmsqs.QueueURL, m *sqstypes.Message) (*awssqs.SendMessageInput, error) {
			in, err := wmsqs.GenerateSendMessageInputDefault(ctx, url, m)
			if err != nil {
				return nil, err
			}
			in.MessageGroupId = m.MessageAttributes[event.MetaPartitionKey].StringValue
			in.MessageDeduplicationId = m.MessageAttributes[wmsqs.UUIDAttribute].StringValue
			return in, nil
		},
	}, watermill.NopLogger{})
}

// WatermillSubscriber returns watermill-aws's subscriber, which receives ten messages at once.
func (s *SQS) WatermillSubscriber() (message.Subscriber, error) {
	return wmsqs.NewSubscriber(wmsqs.SubscriberConfig{
		AWSConfig: s.config(), DoNotCreateQueueIfNotExists: true,
		GenerateReceiveMessageInput: func(ctx context.Context, url wmsqs.QueueURL) (*awssqs.ReceiveMessageInput, error) {
			in, err := wmsqs.GenerateReceiveMessageInputDefault(ctx, url)
			if err != nil {
				return nil, err
			}
			in.MaxNumberOfMessages = 10
			return in, nil
		},
	}, watermill.NopLogger{})
}
