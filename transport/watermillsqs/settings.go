// Package watermillsqs is a transport on the SQS publisher and subscriber of watermill-aws, with FIFO
// queues. As in Watermill, a topic is a queue. So a topic has one group: a second one would take
// away a part of its messages.
//
// Each call sends, receives or deletes one message. Package sqs uses batches, and SNS for several
// groups.
//
// After a shutdown, unfinished messages return within the long poll and a second. A message that a
// cancelled poll still receives waits for a lease.
//
// A slow or failing event blocks one of the receivers, until it moves into an inbox.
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

// Settings are the configuration of the transport; see [transport.Settings]. Begin with the result
// of [Driver]. A program sets the fields without a tag in a driver of its own.
type Settings struct {
	Region       string            `config:"region,host" doc:"The AWS region. Default: the one that the AWS SDK finds."`
	Endpoint     string            `config:"endpoint" doc:"URL of SQS, for emulators and private endpoints. Default: AWS in this region."`
	Topics       map[string]string `config:"topics" doc:"Names of FIFO queues, by topic. Only one group may read a queue. Default: <prefix><topic>.fifo."`
	Prefix       string            `config:"prefix" doc:"Prefix of the queues that are not listed in topics."`
	Create       bool              `config:"create" doc:"Create missing queues. Default: a missing queue is an error."`
	Lease        time.Duration     `config:"lease" min:"2s" max:"1h" doc:"After a process crashes, its messages stay invisible to other processes for this time, in whole seconds."`
	LongPoll     time.Duration     `config:"long_poll" min:"1s" max:"20s" doc:"How long a receive call waits for a message, in whole seconds."`
	Receivers    int               `config:"receivers" min:"1" max:"100" doc:"Receive loops of a subscription. Each has one message at a time, also while it waits for a retry."`
	MessageBytes int               `config:"message_bytes,size" min:"4KiB" max:"1MiB" doc:"Size of the largest message that the queues accept, including attributes."`

	DeduplicationIDs string `config:"deduplication_ids" enum:"unique|reused" doc:"For messages of other programs without ce_id or Watermill's UUID, in all queues. With unique, the deduplication id is the event's id. With reused, each message is a new event. Default: such a message is a dead letter, unless its decoder finds an id."`

	// Client is used instead of Region, Endpoint and the standard credentials of the AWS SDK.
	Client *awssqs.Client
	// Marshaler converts messages. It must keep their metadata, which may have more entries than the
	// ten attributes of SQS. The transport sets the message group and the deduplication id. A
	// message that Marshaler cannot read becomes a dead letter. Default: sqs.Marshaler.
	Marshaler interface {
		wmsqs.Marshaler
		wmsqs.Unmarshaler
	}
}

// Driver adds the transport to package config: URLs of the form watermill-sqs://region, and the
// block watermill-sqs. The result is a *[Settings].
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
