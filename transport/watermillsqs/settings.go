// Package watermillsqs is a transport for SQS FIFO queues, built on the publisher and subscriber of
// watermill-aws. As in Watermill, a topic is a queue, so it supports only one group; a second group
// would compete for the same messages.
//
// Each request sends, receives or deletes a single message. Package sqs batches requests, and
// supports several groups through SNS.
//
// After a shutdown, unfinished messages become visible again within the long poll time plus one
// second. A message that is received by a canceled poll stays invisible until its lease expires.
//
// A slow or failing event blocks one of the receivers until it is moved into an inbox.
package watermillsqs

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"time"

	wmsqs "github.com/ThreeDotsLabs/watermill-aws/sqs"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/brokers"
	"github.com/seambus/seambus/transport/internal/names"
	"github.com/seambus/seambus/transport/internal/sqsapi"
	"github.com/seambus/seambus/transport/internal/wmdriver"
)

const scheme = "watermill-sqs"

// Settings configures the transport; see [transport.Settings]. Start from the result of [Driver].
// Fields without a struct tag are not available in the config file; to set them, wrap Driver in
// your own driver function.
type Settings struct {
	Region       string            `config:"region,host" doc:"The AWS region. Default: the one that the AWS SDK finds."`
	Endpoint     string            `config:"endpoint" doc:"URL of SQS, for emulators and private endpoints. Default: AWS in this region."`
	Topics       map[string]string `config:"topics" doc:"Names of FIFO queues, by topic. Only one group may read a queue. Default: <prefix><topic>.fifo."`
	Prefix       string            `config:"prefix" doc:"Prefix of the queues that are not listed in topics."`
	Create       bool              `config:"create" doc:"Create missing queues. Default: a missing queue is an error."`
	Lease        time.Duration     `config:"lease" min:"2s" max:"1h" doc:"Visibility timeout, in whole seconds. After a process crashes, its messages stay invisible to other processes for this long."`
	LongPoll     time.Duration     `config:"long_poll" min:"1s" max:"20s" doc:"How long a receive call waits for a message, in whole seconds."`
	Receivers    int               `config:"receivers" min:"1" max:"100" doc:"Number of receive loops per subscription. Each one handles a single message at a time, and is blocked while that message waits for a retry."`
	MessageBytes int               `config:"message_bytes,size" min:"4KiB" max:"1MiB" doc:"Maximum message size that the queues accept, including attributes."`

	DeduplicationIDs string `config:"deduplication_ids" enum:"unique|reused" doc:"How to identify messages from external producers that set neither ce_id nor Watermill's UUID, in all queues. With unique, the deduplication ID is the event's ID. With reused, each message is a new event. Default: such a message is dead-lettered unless its decoder provides an ID."`

	// Client is used instead of Region, Endpoint and the standard credentials of the AWS SDK.
	Client *awssqs.Client
	// Marshaler converts messages. It must preserve their metadata, which may exceed the SQS limit
	// of ten attributes. The transport sets the message group and the deduplication ID. A message
	// that cannot be unmarshaled becomes a dead letter. The default is sqs.Marshaler.
	Marshaler interface {
		wmsqs.Marshaler
		wmsqs.Unmarshaler
	}
}

// Driver enables the transport in the config file, either as a watermill-sqs://region URL or as a
// watermill-sqs block. The result is a *[Settings].
func Driver() transport.Settings {
	return &Settings{Lease: 30 * time.Second, LongPoll: 20 * time.Second, Receivers: 8, MessageBytes: brokers.SQSMessageBytes}
}

// Scheme returns "watermill-sqs".
func (*Settings) Scheme() string { return scheme }

// Capabilities returns the capabilities of a transport with these settings.
func (s *Settings) Capabilities() transport.Capabilities {
	sqs := brokers.SQS(s.MessageBytes)
	caps := wmdriver.Capabilities(scheme, sqs.Limits)
	caps.LongestRedelivery, caps.LagDelay, caps.Groups = sqs.LongestRedelivery, brokers.SQSLagDelay, 1
	caps.OfGroup = func(string, string) transport.GroupCapabilities {
		return transport.GroupCapabilities{IDHeader: sqsapi.IDHeader(s.DeduplicationIDs)}
	}
	return caps
}

// Locate returns the name of the queue.
func (s *Settings) Locate(topic, _ string) string { return "queue " + s.queue(topic) }

// Names returns the names of the queues; see [transport.Namer].
func (s *Settings) Names() (topics, groups map[string]string) {
	return names.Topics(s.Topics, s.Prefix+"*.fifo"), nil
}

func (s *Settings) queue(topic string) string { return cmp.Or(s.Topics[topic], s.Prefix+topic+".fifo") }

var (
	validPrefix = regexp.MustCompile(`^[A-Za-z0-9_-]{0,45}$`)
	validQueue  = regexp.MustCompile(`^[A-Za-z0-9_-]{1,75}\.fifo$`)
)

// Check returns an error for each invalid name, and for settings without their defaults.
func (s *Settings) Check() error {
	errs := []error{names.Check("prefix", s.Prefix, validPrefix), names.CheckList("topics", s.Topics, validQueue)}
	if s.Receivers < 1 || s.Lease < 2*time.Second || s.LongPoll < time.Second {
		errs = append(errs, &transport.SettingError{Problem: "receivers, lease or long_poll is too small", Remedy: "set at least 1, 2s and 1s"})
	}
	if s.DeduplicationIDs != "" && sqsapi.IDHeader(s.DeduplicationIDs) == "" {
		errs = append(errs, &transport.SettingError{Key: "deduplication_ids", Problem: fmt.Sprintf("%.40q is unknown", s.DeduplicationIDs), Remedy: "use unique or reused"})
	}
	return errors.Join(errs...)
}
