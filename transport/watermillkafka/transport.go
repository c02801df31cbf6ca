package watermillkafka

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"sync"

	"github.com/IBM/sarama"
	"github.com/ThreeDotsLabs/watermill"
	wmkafka "github.com/ThreeDotsLabs/watermill-kafka/v3/pkg/kafka"
	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/brokers"
	"github.com/seambus/seambus/transport/internal/reach"
	"github.com/seambus/seambus/transport/internal/wmdriver"
	"github.com/seambus/seambus/transport/pubsub"
)

// cluster is the transport.
type cluster struct {
	*pubsub.Transport
	settings Settings
	config   *sarama.Config
	client   sarama.Client
	id       string       // of the cluster
	log      *slog.Logger // may be nil
	found    sync.Map     // names of topics that exist
}

// Open connects to the cluster. Topics are looked up or created on first use.
func (s *Settings) Open(ctx context.Context, needs transport.Needs) (transport.Transport, error) {
	return s.driver().Open(ctx, needs)
}

// Examine checks that the cluster is reachable and that the topics exist. It warns about topic
// settings that can drop events. See [transport.Examiner].
func (s *Settings) Examine(ctx context.Context, needs transport.Needs) error {
	return s.driver().Examine(ctx, needs)
}

// CreateMissing creates the topics in needs, with the broker's defaults if Create is nil. See
// [transport.Creator].
func (s *Settings) CreateMissing(ctx context.Context, needs transport.Needs) error {
	return s.driver().CreateMissing(ctx, needs)
}

// Plan returns what CreateMissing would create; see [transport.Planner].
func (s *Settings) Plan(ctx context.Context, needs transport.Needs) ([]transport.Resource, error) {
	return s.driver().Plan(ctx, needs)
}

func (s *Settings) driver() wmdriver.Driver {
	with := cmp.Or(s.Create, new(TopicSettings))
	planned := transport.Resource{Kind: "topic", Settings: brokers.KafkaSize(with.Partitions, with.Replication)}
	return wmdriver.Driver{Scheme: scheme, Connect: s.open, Topic: s.topic, What: "topic %q", New: planned, Creates: s.Create != nil}
}

func (s *Settings) open(ctx context.Context, needs transport.Needs) (wmdriver.Broker, error) {
	config, err := s.client()
	if err := errors.Join(s.Check(), err); err != nil {
		return nil, err
	}
	c := &cluster{settings: *s, config: config, log: needs.Logger}
	if s.Marshaler == nil {
		c.settings.Marshaler = wmkafka.DefaultMarshaler{}
	}
	if c.client, err = sarama.NewClient(s.Brokers, config); err != nil {
		return nil, err
	}
	var pub *wmkafka.Publisher
	greet := func() (err error) {
		if err = c.Ping(ctx); err == nil {
			c.id, err = c.askClusterID(ctx)
		}
		return err
	}
	if err = c.reach(ctx, greet); err == nil {
		pub, err = c.newPublisher(config)
	}
	if err != nil {
		return nil, errors.Join(err, c.client.Close())
	}
	c.Transport, err = pubsub.New(pubsub.Config{
		Name: scheme, Publisher: &publisher{cluster: c, batched: pub}, Subscriber: c.subscriber, Ordered: true,
		Limits: s.Capabilities().Limits, Topic: c.settings.topic, Logger: needs.Logger,
	})
	return c, err
}

func (c *cluster) Capabilities() transport.Capabilities { return c.settings.Capabilities() }
func (c *cluster) Locate(topic, group string) string    { return c.settings.Locate(topic, group) }

func (c *cluster) Names() (topics, groups map[string]string) { return c.settings.Names() }

type subscriber struct {
	*wmkafka.Subscriber
	cluster *cluster
	group   string // on the cluster
}

func (c *cluster) subscriber(group string, log watermill.LoggerAdapter) (message.Subscriber, error) {
	m := &member{marshaler: marshaler{c.settings.Marshaler}, grace: c.settings.RevokeGrace}
	sub, err := wmkafka.NewSubscriber(wmkafka.SubscriberConfig{
		Brokers: c.settings.Brokers, ConsumerGroup: c.settings.group(group), OverwriteSaramaConfig: c.config, Unmarshaler: m, Tracer: m,
	}, log)
	return subscriber{sub, c, c.settings.group(group)}, err
}

func (s subscriber) Subscribe(ctx context.Context, topic string) (<-chan *message.Message, error) {
	var messages <-chan *message.Message
	err := s.cluster.reach(ctx, func() (err error) {
		if err = s.cluster.prepare(topic); err == nil {
			s.cluster.warnOfCompaction(ctx, topic)
			s.cluster.warnOfPartialCommits(ctx, topic, s.group)
			messages, err = s.Subscriber.Subscribe(ctx, topic)
		}
		return err
	})
	return messages, err
}

// reach returns the error of call. It matches [transport.ErrUnreachable] if no broker answers, or if
// the cluster lacks a leader or a controller, as it does while it starts.
func (c *cluster) reach(ctx context.Context, call func() error) error {
	err := reach.Kafka(ctx, c.dial, c.settings.Brokers, call)
	for _, temporary := range []error{sarama.ErrNotConnected, sarama.ErrLeaderNotAvailable, sarama.ErrControllerNotAvailable, sarama.ErrNotController} {
		if errors.Is(err, temporary) {
			return reach.Mark(err)
		}
	}
	return err
}

// dial connects as sarama does, which does not export its dialer.
func (c *cluster) dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	settings := &c.config.Net
	if settings.Proxy.Enable {
		conn, err = settings.Proxy.Dialer.Dial(network, address)
	} else {
		conn, err = (&net.Dialer{Timeout: settings.DialTimeout, LocalAddr: settings.LocalAddr}).DialContext(ctx, network, address)
	}
	if err != nil || !settings.TLS.Enable {
		return conn, err
	}
	config := new(tls.Config)
	if settings.TLS.Config != nil {
		config = settings.TLS.Config.Clone()
	}
	if config.ServerName == "" {
		config.ServerName, _, _ = net.SplitHostPort(address)
	}
	secure := tls.Client(conn, config)
	if err := secure.HandshakeContext(ctx); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return secure, nil
}
