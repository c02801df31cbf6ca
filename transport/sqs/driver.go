package sqs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/transport"
)

// Settings contains the configuration of SQS and SNS. See [transport.Settings]; the options of
// [New] describe the fields. Credentials cannot be configured here. They come from the standard
// sources of the AWS SDK.
type Settings struct {
	Region       string                   `config:"region,host" doc:"The AWS region. Default: the AWS SDK takes it from the environment, the shared configuration or the instance."`
	Endpoint     string                   `config:"endpoint" doc:"URL of SQS and SNS, for emulators and private endpoints. Default: AWS in this region."`
	Profile      string                   `config:"profile" doc:"Profile in the shared configuration of the AWS SDK. Default: the one that the SDK chooses."`
	SoleGroup    string                   `config:"sole_group" doc:"The group for all other topics: those that are not listed in queues and do not go through SNS. Default: the group of the topic's subscription in this file."`
	Fanout       string                   `config:"fanout" enum:"sns" doc:"With sns, messages go through an SNS FIFO topic, so several groups can receive them. Default: messages go directly to the queue of the only group."`
	FanoutTopics []string                 `config:"fanout_topics" doc:"Topics that go through SNS if fanout is set. Default: all."`
	TopicARNs    map[string]string        `config:"topic_arns" doc:"ARNs of SNS topics, by topic, for those with another account, region or name. Seambus never creates them. Default: <topic>.fifo in this account."`
	Queues       map[string]QueueSettings `config:"queues" doc:"Settings of single queues, by topic/group. Without SNS, the producer and the consumer both list the queue of the topic's only group here."`
	Prefix       string                   `config:"prefix" doc:"Prefix of the names of queues and SNS topics, for example staging-. Several environments can then share an account. It is not added to names that you set in queues."`
	Create       bool                     `config:"create" doc:"Create missing queues, SNS topics and SNS subscriptions. Default: a missing one is an error."`
	Alter        bool                     `config:"alter" doc:"Correct the settings of existing queues and SNS subscriptions. Default: a wrong setting is an error if events would be lost or refused, and otherwise a warning in the log."`
	Lease        time.Duration            `config:"lease" min:"2s" max:"12h" doc:"After a process crashes, its messages stay invisible to other processes for this time, in whole seconds."`
	Linger       time.Duration            `config:"linger" min:"0s" max:"1m" doc:"How long a message waits for other messages, so that one call sends or deletes several."`
	LongPoll     time.Duration            `config:"long_poll" min:"0s" max:"20s" doc:"How long a receive call waits for messages, in whole seconds."`
	Receivers    int                      `config:"receivers" min:"1" max:"100" doc:"Maximum number of receive calls that a subscription makes at the same time."`
	MessageBytes *int                     `config:"message_bytes,size" min:"4097B" max:"1MiB" doc:"Size of the largest message, including attributes. It is an error if a queue or SNS topic has a lower limit. Default: the limit of each queue, at most 1MiB, or 256KiB behind SNS."`

	// Client and TopicClient are used instead of new clients if a program sets them.
	Client      Client
	TopicClient TopicClient
}

// QueueSettings contains the settings of one group's queue that differ from the defaults. See
// [Queue].
type QueueSettings struct {
	Name               string `config:"name" doc:"The queue's name or its URL. Without .fifo at its end it is a standard queue, which needs external and any_order. Default: <topic>_<group>.fifo."`
	External           bool   `config:"external" doc:"The queue belongs to another program. Seambus never creates or changes it."`
	AllowNativeRedrive bool   `config:"allow_native_redrive" doc:"Accept a queue whose redrive policy allows fewer than 1000 receives. Events may then lose their order, because SQS moves a message away after this number of receives."`
	AllowFilter        bool   `config:"allow_filter" doc:"Accept a filter on the queue's SNS subscription. SNS then drops each event that the filter does not accept, even if the group handles it. Default: a filter is an error."`
	DeduplicationIDs   string `config:"deduplication_ids" enum:"unique|reused" doc:"For messages of other programs without ce_id. With unique, the deduplication id is the event's id, so the inbox drops a message that is sent again. With reused, each message is a new event. Default: such a message is a dead letter, unless its decoder finds an id."`
}

// Driver lets package config read the settings of SQS: a URL sqs://region, or the block sqs.
func Driver() transport.Settings { return defaults() }

func defaults() *Settings {
	return &Settings{Lease: defaultLease, Linger: defaultLinger, LongPoll: longPoll, Receivers: defaultReceivers}
}

// Scheme returns "sqs".
func (*Settings) Scheme() string { return "sqs" }

// Capabilities returns the capabilities of a transport with these settings.
func (s *Settings) Capabilities() transport.Capabilities {
	cfg, _ := s.config() // Check reports what is wrong
	return (&Transport{cfg: &cfg}).Capabilities()
}

func (s *Settings) defaultBytes() int {
	if s.Fanout != "" {
		return fanoutMessageBytes
	}
	return defaultMessageBytes
}

// Check returns an error for settings that [New] would refuse: invalid names or sizes, and two
// groups on one queue.
func (s *Settings) Check() error {
	var errs []error
	bad := func(key, problem, remedy string) {
		errs = append(errs, &transport.SettingError{Key: key, Problem: problem, Remedy: remedy})
	}
	if len(s.FanoutTopics) > 0 && s.Fanout == "" {
		bad("fanout_topics", "has no effect without fanout", "add fanout: sns")
	}
	for _, name := range slices.Sorted(maps.Keys(s.Queues)) {
		if topic, group, ok := strings.Cut(name, "/"); !ok || topic == "" || group == "" {
			bad("queues."+name, "does not name a subscription", "write topic/group")
		}
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	_, err := s.config()
	return err
}

// CheckNeeds returns an error if the program publishes to topics without a queue. See
// [transport.NeedsChecker].
func (s *Settings) CheckNeeds(needs transport.Needs) error {
	cfg, _ := s.config() // Check reports what is wrong
	cfg.route(needs)
	if needs.Relays && cfg.checkTopic("") != nil {
		return errors.New("sqs: an outbox publishes, and no queue is known for any topic: " +
			"name each topic's queue in the transport's settings, as in queues: {orders/billing: {}}, or set sole_group or fanout; see docs/reference/sqs.md")
	}
	var errs []error
	for _, topic := range needs.Publishes {
		if err := cfg.checkTopic(topic); err != nil {
			errs = append(errs, fmt.Errorf("sqs: %w", err))
		}
	}
	return errors.Join(errs...)
}

// Open creates the clients and the transport. Like [New], it does not call the broker.
func (s *Settings) Open(ctx context.Context, needs transport.Needs) (transport.Transport, error) {
	s.Create = s.Create && !needs.ReadOnly
	if err := s.CheckNeeds(needs); err != nil {
		return nil, err
	}
	if err := s.connect(ctx); err != nil {
		return nil, fmt.Errorf("sqs: %w", err)
	}
	return connect(s, WithLogger(needs.Logger), WithUnread(needs.Unread...), option(func(c *config) { c.route(needs) }))
}

// connect creates the clients that the program has not set.
func (s *Settings) connect(ctx context.Context) error {
	if s.Client != nil && (s.TopicClient != nil || s.Fanout == "") {
		return nil
	}
	sqs, sns, err := clients(ctx, s.Region, s.Profile, s.Endpoint)
	if err != nil {
		return err
	}
	if s.Client == nil {
		s.Client = sqs
	}
	if s.TopicClient == nil {
		s.TopicClient = sns
	}
	return nil
}

// route gives each topic without other settings the queue of its only subscription, and gives dead
// letters their own queues.
func (c *config) route(needs transport.Needs) {
	known := make(map[string]bool) // topics that have a queue or a subscription
	for tg := range c.queues {
		known[tg.topic] = true
	}
	for _, sub := range needs.Subscriptions {
		known[sub.Topic] = true
		tg := topicGroup{sub.Topic, sub.Group}
		if _, given := c.queues[tg]; !given && c.SoleGroup == "" && !c.fansOut(sub.Topic) {
			c.queues[tg], c.inferred[tg] = Queue{}, true // checkQueues refuses a second group of a topic
		}
	}
	for _, topic := range needs.DeadLetters {
		c.dead[topic] = c.dead[topic] || !known[topic]
	}
}
