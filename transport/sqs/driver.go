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

// Settings configures the SQS transport; see [transport.Settings]. The fields correspond to the
// options of [New]. Credentials are not configured here; they come from the AWS SDK's default
// credential chain.
type Settings struct {
	Region       string                   `config:"region,host" doc:"The AWS region. Default: the region from the AWS SDK's environment variables, shared configuration or instance metadata."`
	Endpoint     string                   `config:"endpoint" doc:"URL of SQS and SNS, for emulators and private endpoints. Default: AWS in this region."`
	Profile      string                   `config:"profile" doc:"Profile in the shared configuration of the AWS SDK. Default: the one that the SDK chooses."`
	SoleGroup    string                   `config:"sole_group" doc:"The only group of every topic that is not listed in queues and does not go through SNS. Default: none, so producers and new groups must list such a topic in queues. An existing group can still read its own queue."`
	Fanout       string                   `config:"fanout" enum:"sns" doc:"With sns, messages go through an SNS FIFO topic, so several groups can receive them. Default: messages go directly to the queue of the only group."`
	FanoutTopics []string                 `config:"fanout_topics" doc:"Topics that go through SNS if fanout is set. Default: all."`
	TopicARNs    map[string]string        `config:"topic_arns" doc:"ARNs of SNS topics, by topic, for those with another account, region or name. Seambus never creates them. Default: <topic>.fifo in this account."`
	Queues       map[string]QueueSettings `config:"queues" doc:"Per-queue settings, by topic/group. Without SNS, both the producer and the consumer list the queue of the topic's only group here."`
	Prefix       string                   `config:"prefix" doc:"Prefix for queue and SNS topic names, for example staging-, so that several environments can share an account. It is not added to names that you set in queues."`
	Create       bool                     `config:"create" doc:"Create missing queues, SNS topics and SNS subscriptions. Default: a missing one is an error."`
	Alter        bool                     `config:"alter" doc:"Correct the attributes of existing queues and SNS subscriptions. Default: a wrong attribute is an error if events would be lost or rejected, and otherwise a warning in the log."`
	Lease        time.Duration            `config:"lease" min:"2s" max:"12h" doc:"Visibility timeout, in whole seconds. After a process crashes, its messages stay invisible to other processes for this long."`
	Linger       time.Duration            `config:"linger" min:"0s" max:"1m" doc:"How long to wait for more messages to fill a send or delete batch."`
	LongPoll     time.Duration            `config:"long_poll" min:"0s" max:"20s" doc:"How long a receive call waits for messages, in whole seconds."`
	Receivers    int                      `config:"receivers" min:"1" max:"100" doc:"Maximum number of concurrent receive calls per subscription."`
	MessageBytes *int                     `config:"message_bytes,size" min:"4097B" max:"1MiB" doc:"Maximum message size, including attributes. A queue or SNS topic with a lower limit is an error. Default: the limit of each queue, at most 1MiB, or 256KiB behind SNS."`

	// Client and TopicClient, if set, are used instead of creating new clients.
	Client      Client
	TopicClient TopicClient
}

// QueueSettings overrides the defaults for one group's queue. See [Queue].
type QueueSettings struct {
	Name               string `config:"name" doc:"The queue's name or URL. A name without the .fifo suffix refers to a standard queue, which requires external and any_order. Default: <topic>_<group>.fifo."`
	External           bool   `config:"external" doc:"The queue is managed by someone else, so Seambus never creates or changes it."`
	AllowNativeRedrive bool   `config:"allow_native_redrive" doc:"Accept a queue whose redrive policy allows fewer than 1000 receives. This can break ordering, because SQS then moves a failing message to its dead-letter queue."`
	AllowFilter        bool   `config:"allow_filter" doc:"Accept a filter policy on the queue's SNS subscription. SNS then drops every event that does not match, even if the group has a handler for it. Default: a filter is an error."`
	DeduplicationIDs   string `config:"deduplication_ids" enum:"unique|reused" doc:"How to identify messages from external producers that set no ce_id. With unique, the deduplication ID is the event's ID, so the inbox drops a message that is sent again. With reused, each message is a new event. Default: such a message is dead-lettered unless its decoder provides an ID."`
}

// Driver enables SQS in the config file, either as an sqs://region URL or as an sqs block. Pass it
// to config.WithDrivers.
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
