package kafka

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/internal/flow/readahead"
	"github.com/seambus/seambus/internal/flow/stopping"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/brokers"
)

// Settings are the configuration of a Kafka cluster. See [transport.Settings]. Without a file,
// set the fields in the result of [Driver] and call Open.
type Settings struct {
	Brokers         []string          `config:"brokers,host,required" doc:"Addresses of one or more brokers, host:port each."`
	TLS             *TLSSettings      `config:"tls" off:"NoTLS" doc:"Connect with TLS. true trusts the system's certificate authorities. The SASL mechanisms plain and oauthbearer need this key; false lets them send the password or token in clear text. Default: no TLS."`
	SASL            *SASLSettings     `config:"sasl" doc:"SASL authentication. Default: none."`
	ProtocolVersion string            `config:"protocol_version" doc:"Newest Kafka release whose protocol is used, for example 2.8. Default: the newest that both sides support."`
	ClientID        string            `config:"client_id" doc:"Names this process in the broker's logs and quotas. A consumer with an inbox appends -inbox and 12 hex digits, which identify the inbox and the service."`
	InstanceID      string            `config:"instance_id" doc:"Makes this process a static member of its groups. Each process of a group needs its own value, and must keep it after a restart."`
	Create          *TopicSettings    `config:"create" doc:"Create missing topics with these settings. Default: a missing topic is an error."`
	RequiredTopics  []string          `config:"required_topics" doc:"Topics that must exist and be writable at the start, for example those that an outbox publishes to."`
	Prefix          string            `config:"prefix" doc:"Prefix of topic and group names on the cluster, for example staging-. Several environments can then share one cluster. It is not added to the names in topics and groups."`
	Topics          map[string]string `config:"topics" doc:"Names on the cluster, by topic. Default: the prefix and the topic."`
	Groups          map[string]string `config:"groups" doc:"Names on the cluster, by group. Default: the prefix and the group."`
	Partitioner     string            `config:"partitioner" enum:"java|sarama|librdkafka" doc:"The client whose choice of a key's partition is followed. All publishers of a topic must agree. Services on watermill-kafka use sarama, and most clients for PHP, Python and .NET use librdkafka. Default: java, but a topic whose latest keys sarama has placed is refused."`
	MaxMessageBytes int               `config:"max_message_bytes,size" min:"1000B" max:"256MiB" doc:"Largest message, payload and metadata together. A topic's max.message.bytes must be 30,000 bytes higher, or its lower limit applies. A request has at most 40,000 bytes more than this value or 1MB."`
	SessionTimeout  time.Duration     `config:"session_timeout" min:"100ms" max:"1h" doc:"How long the group waits for a member that no longer responds. The broker sets a minimum, by default 6s."`
	CommitInterval  time.Duration     `config:"commit_interval" min:"1ms" max:"1h" doc:"How often offsets are committed. After a crash, messages that were finished after the last commit are delivered again. Keep it well below the broker's offsets.retention.minutes."`
	RevokeGrace     time.Duration     `config:"revoke_grace" min:"0s" max:"1h" doc:"How long the handlers of a revoked partition may take to finish. If it is not set, first steps of bus.Call get drain_timeout."`
	DeliveryTimeout time.Duration     `config:"delivery_timeout" min:"1s" max:"1h" doc:"How long a message may wait for the broker's acknowledgement."`
	MaxWaiting      int               `config:"max_waiting" min:"1" doc:"Maximum number of unfinished messages of a partition in this process. At this number the process stops reading the partition until some are finished. If this key is not set, read_ahead may stop it earlier."`
	MaxGap          int               `config:"max_gap" min:"1" doc:"How many messages beyond the oldest unfinished one the process may read in a partition. After a crash they may be delivered again."`
	Compression     string            `config:"compression" enum:"none|gzip|snappy|lz4|zstd" doc:"Compression of published batches. Azure Event Hubs refuses snappy."`
	Client          *ClientSettings   `config:"client" doc:"Options of the client library franz-go."`

	// NoTLS allows a password or token without TLS. A file sets it with tls: false.
	NoTLS bool
	// ClientOptions go to each franz-go client, for example hooks or a SASL mechanism. They override the
	// options for connections, but not those on which order and delivery depend. Open refuses options of
	// groups, and options that choose topics, begin transactions, flush manually or turn idempotence off.
	ClientOptions []kgo.Opt
	// IAMToken signs a token for the mechanism msk_iam. mskiam.Driver sets it.
	IAMToken func(ctx context.Context, region string) (string, error)
}

// TopicSettings describe topics that the transport creates.
type TopicSettings struct {
	Partitions  int32         `config:"partitions" min:"0" doc:"Partitions of a new topic. 0 means the broker's default."`
	Replication int16         `config:"replication" min:"0" doc:"Replicas of a new topic. 0 means the broker's default, but 3 if that is 1 and the cluster has three brokers."`
	Retention   time.Duration `config:"retention" min:"0s" doc:"How long its records are kept. 0 means the broker's default."`
}

// Driver adds Kafka to package config: URLs of the form kafka://host:port,host:port, and the block
// kafka.
func Driver() transport.Settings { return defaults() }

func defaults() *Settings {
	return &Settings{
		ClientID: "seambus", MaxMessageBytes: defaultMaxMessageBytes, SessionTimeout: defaultSessionTimeout,
		CommitInterval: defaultCommitInterval, RevokeGrace: defaultRevokeGrace, DeliveryTimeout: defaultDeliveryTimeout,
		MaxWaiting: defaultMaxWaiting, MaxGap: defaultMaxGap, Compression: "snappy",
	}
}

// Scheme returns "kafka".
func (*Settings) Scheme() string { return "kafka" }

// Capabilities returns the capabilities of a transport with these settings.
func (s *Settings) Capabilities() transport.Capabilities {
	return (&kafkaTransport{cfg: &config{Settings: *s}}).Capabilities()
}

// Check returns an error if a certificate lacks its key, if the SASL settings do not fit their
// mechanism or lack TLS, or if Open would refuse the settings.
func (s *Settings) Check() error {
	var errs []error
	if s.TLS != nil {
		errs = append(errs, brokers.CheckKafkaTLS(s.TLS.Cert, s.TLS.Key))
	}
	errs = append(errs, s.checkLogin()...)
	return errors.Join(append(errs, s.config().validate())...)
}

// Open connects, for at most ten seconds. It returns an error if a topic that the program publishes to is missing
// or not writable, dead-letter topics included, or if it needs the partitioner setting.
func (s *Settings) Open(ctx context.Context, needs transport.Needs) (transport.Transport, error) {
	if err := s.Check(); err != nil {
		return nil, fmt.Errorf("kafka: %w", err)
	}
	cfg := s.config(withLogger(needs.Logger), withRequiredTopics(needs.Publishes...), withRequiredTopics(needs.DeadLetters...))
	cfg.graceIsSet = stopping.GraceIsSet(ctx)
	cfg.waitingIsSet = readahead.MaxWaitingIsSet(ctx)
	cfg.found = needs.Found
	cfg.changed = needs.Changed
	if needs.ReadOnly {
		cfg.Create, cfg.RequiredTopics = nil, nil
	}
	if s.TLS != nil {
		dial, err := s.TLS.dialer(cfg.logger)
		if err != nil {
			return nil, fmt.Errorf("kafka: tls: %w", err)
		}
		cfg.dialer = dial
	}
	if s.SASL != nil {
		cfg.sasl = s.login(needs.Reload)
	}
	t, err := connect(ctx, cfg)
	if err != nil {
		return nil, err
	}
	if !needs.ReadOnly {
		if err := t.checkPartitioners(ctx, slices.Concat(needs.Publishes, s.RequiredTopics)); err != nil {
			return nil, errors.Join(fmt.Errorf("kafka: %w", err), t.Close())
		}
	}
	return t, nil
}

// config returns the configuration of a transport with these settings and options, without TLS and
// SASL.
func (s *Settings) config(opts ...option) *config {
	c := &config{Settings: *s, logger: slog.New(slog.DiscardHandler)}
	for _, o := range opts {
		if o != nil {
			o(c)
		}
	}
	return c
}
