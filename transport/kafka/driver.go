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

// Settings configures the Kafka transport; see [transport.Settings]. To use it without a config
// file, set the fields on the result of [Driver] and call Open.
type Settings struct {
	Brokers         []string          `config:"brokers,host,required" doc:"Addresses of one or more brokers, host:port each."`
	TLS             *TLSSettings      `config:"tls" off:"NoTLS" doc:"Connect with TLS. true trusts the system's certificate authorities. The plain and oauthbearer SASL mechanisms require this setting; false lets them send the password or token in clear text. Default: no TLS."`
	SASL            *SASLSettings     `config:"sasl" doc:"SASL authentication. Default: none."`
	ProtocolVersion string            `config:"protocol_version" doc:"Newest Kafka release whose protocol is used, for example 2.8. Default: the newest that both sides support."`
	ClientID        string            `config:"client_id" doc:"Client ID for the broker's logs and quotas. A consumer with an inbox appends -inbox and 12 hex digits, which identify the inbox and the service."`
	InstanceID      string            `config:"instance_id" doc:"Enables static group membership. The value must be unique within a group and stable across restarts."`
	Create          *TopicSettings    `config:"create" doc:"Create missing topics with these settings. Default: a missing topic is an error."`
	RequiredTopics  []string          `config:"required_topics" doc:"Topics that must exist and be writable at startup, for example those that an outbox publishes to."`
	Prefix          string            `config:"prefix" doc:"Prefix for topic and group names on the cluster, for example staging-, so that several environments can share one cluster. It is not added to the names in topics and groups."`
	Topics          map[string]string `config:"topics" doc:"Maps topics to their names on the cluster. Default: the prefix followed by the topic."`
	Groups          map[string]string `config:"groups" doc:"Maps groups to their names on the cluster. Default: the prefix followed by the group."`
	Partitioner     string            `config:"partitioner" enum:"java|sarama|librdkafka" doc:"Which client's partitioner maps keys to partitions. All publishers of a topic must use the same one. Services on watermill-kafka use sarama, and most PHP, Python and .NET clients use librdkafka. Default: java, but publishing is refused if the topic's latest keys were placed by sarama, or by librdkafka before this outbox first published to it."`
	MaxMessageBytes int               `config:"max_message_bytes,size" min:"1000B" max:"256MiB" doc:"Maximum message size, including payload and metadata. A topic's max.message.bytes must be 30,000 bytes higher, or its lower limit applies. A request is at most 40,000 bytes larger than this value or 1MB."`
	SessionTimeout  time.Duration     `config:"session_timeout" min:"100ms" max:"1h" doc:"How long the group waits for a member that no longer responds. The broker sets a minimum, by default 6s."`
	CommitInterval  time.Duration     `config:"commit_interval" min:"1ms" max:"1h" doc:"How often offsets are committed. After a crash, messages finished since the last commit are redelivered. Keep it well below the broker's offsets.retention.minutes."`
	RevokeGrace     time.Duration     `config:"revoke_grace" min:"0s" max:"1h" doc:"How long the handlers of a revoked partition may take to finish. If it is not set, the first step of a bus.Call may take up to drain_timeout."`
	DeliveryTimeout time.Duration     `config:"delivery_timeout" min:"1s" max:"1h" doc:"How long publishing waits for the broker to acknowledge a message."`
	MaxWaiting      int               `config:"max_waiting" min:"1" doc:"Maximum number of unfinished messages per partition in this process. At this limit, the partition is paused until some are finished. If it is not set, read_ahead may pause the partition earlier."`
	MaxGap          int               `config:"max_gap" min:"1" doc:"How many messages the process may read past a partition's oldest unfinished message. They may be redelivered after a crash."`
	Compression     string            `config:"compression" enum:"none|gzip|snappy|lz4|zstd" doc:"Compression codec for published batches. Azure Event Hubs does not support snappy."`
	Client          *ClientSettings   `config:"client" doc:"Options for the franz-go client library."`

	// NoTLS allows sending a password or token without TLS. In the config file, use tls: false.
	NoTLS bool
	// ClientOptions are passed to every franz-go client, for example to add hooks or a SASL
	// mechanism. They override connection options, but not those that ordering and delivery depend
	// on. Open rejects options that configure groups, select topics, enable transactions or manual
	// flushing, or disable idempotence.
	ClientOptions []kgo.Opt
	// IAMToken signs a token for the mechanism msk_iam. mskiam.Driver sets it.
	IAMToken func(ctx context.Context, region string) (string, error)
}

// TopicSettings configures the topics that the transport creates.
type TopicSettings struct {
	Partitions  int32         `config:"partitions" min:"0" doc:"Partitions of a new topic. 0 means the broker's default."`
	Replication int16         `config:"replication" min:"0" doc:"Replication factor of a new topic. 0 means the broker's default, or 3 if that default is 1 and the cluster has three brokers."`
	Retention   time.Duration `config:"retention" min:"0s" doc:"Retention of a new topic. 0 means the broker's default."`
}

// Driver enables Kafka in the config file, either as a kafka://host:port,host:port URL or as a
// kafka block. Pass it to config.WithDrivers.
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

// Check validates the settings without connecting. In addition to what Open would reject, it
// reports a certificate without its private key, and SASL settings that do not match their
// mechanism or that require TLS.
func (s *Settings) Check() error {
	var errs []error
	if s.TLS != nil {
		errs = append(errs, brokers.CheckKafkaTLS(s.TLS.Cert, s.TLS.Key))
	}
	errs = append(errs, s.checkLogin()...)
	return errors.Join(append(errs, s.config().validate())...)
}

// Open connects to the cluster, with a timeout of ten seconds. It returns an error if a topic that
// the program publishes to, including a dead-letter topic, is missing, is not writable, or requires
// the partitioner setting.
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
