// Package watermillkafka is a Kafka transport built on watermill-kafka/v3 and its client, sarama.
// Use it to share topics, partitions and consumer groups with services that use these libraries
// directly.
//
// It handles one message per partition at a time, whereas package kafka handles a partition's keys
// in parallel.
//
// When Kafka moves a partition to another process, the previous owner may still start a waiting
// handler during revoke_grace.
package watermillkafka

import (
	"errors"
	"fmt"
	"time"

	"github.com/IBM/sarama"
	wmkafka "github.com/ThreeDotsLabs/watermill-kafka/v3/pkg/kafka"

	"github.com/seambus/seambus/internal/login/tlsfiles"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/brokers"
	"github.com/seambus/seambus/transport/internal/names"
	"github.com/seambus/seambus/transport/internal/wmdriver"
)

const scheme = "watermill-kafka"

// Settings configures the transport; see [transport.Settings]. Start from the result of [Driver].
// Fields without a struct tag are not available in the config file; to set them, wrap Driver in
// your own driver function.
type Settings struct {
	Brokers         []string          `config:"brokers,host,required" doc:"Addresses of one or more brokers, host:port each."`
	TLS             *TLSSettings      `config:"tls" off:"NoTLS" doc:"Connect with TLS. The files are read once, at startup. The plain SASL mechanism requires this setting; false lets it send the password in clear text. Default: no TLS."`
	SASL            *SASLSettings     `config:"sasl" doc:"SASL authentication. The password is read once, at startup. Default: none."`
	Topics          map[string]string `config:"topics" doc:"Maps topics to their names on the cluster. Default: the prefix followed by the topic."`
	Groups          map[string]string `config:"groups" doc:"Maps groups to their names on the cluster. Default: the prefix followed by the group."`
	Prefix          string            `config:"prefix" doc:"Prefix of the names that are not listed in topics or groups."`
	Create          *TopicSettings    `config:"create" doc:"Create missing topics with these settings. Default: a missing topic is an error."`
	MaxMessageBytes int               `config:"max_message_bytes,size" min:"1000B" max:"64MiB" doc:"Maximum message size, including payload and metadata."`
	RevokeGrace     time.Duration     `config:"revoke_grace" min:"0s" max:"50s" doc:"How long handlers may take to finish when the group rebalances."`

	// NoTLS allows sending a password or token without TLS. In the config file, use tls: false.
	NoTLS bool
	// Marshaler converts messages, and must preserve their metadata. An event's partition key, if
	// any, replaces the record's key. A record that cannot be unmarshaled becomes a dead letter. The
	// default is Watermill's DefaultMarshaler.
	Marshaler wmkafka.MarshalerUnmarshaler
	// Sarama customizes the client's configuration after the other settings are applied. It may be
	// called several times, each time with a new configuration. Unlike in Watermill, the producer
	// waits for all replicas by default, and a new group reads committed records from the oldest
	// offset. Open rejects a producer configuration that could lose records or spread a key across
	// partitions.
	Sarama func(*sarama.Config)
}

// TLSSettings configures TLS.
type TLSSettings struct {
	CA         string `config:"ca" doc:"PEM file of the certificate authorities to trust. Default: the system's."`
	Cert       string `config:"cert" doc:"PEM file of this client's certificate."`
	Key        string `config:"key" doc:"PEM file of this client's private key."`
	ServerName string `config:"server_name" doc:"Name in the brokers' certificates. Default: the broker's host name."`
}

// TopicSettings configures the topics that the transport creates.
type TopicSettings struct {
	Partitions  int32 `config:"partitions" min:"0" doc:"Partitions of a new topic. 0 means the broker's default."`
	Replication int16 `config:"replication" min:"0" doc:"Replication factor of a new topic. 0 means the broker's default."`
}

// Driver enables the transport in the config file, either as a watermill-kafka://host:port URL or
// as a watermill-kafka block. The result is a *[Settings].
func Driver() transport.Settings {
	return &Settings{MaxMessageBytes: brokers.KafkaMessageBytes, RevokeGrace: 10 * time.Second}
}

// Scheme returns "watermill-kafka".
func (*Settings) Scheme() string { return scheme }

// Capabilities returns the capabilities of a transport with these settings.
func (s *Settings) Capabilities() transport.Capabilities {
	kafka := brokers.Kafka(s.MaxMessageBytes)
	caps := wmdriver.Capabilities(scheme, kafka.Limits)
	caps.LongestRedelivery = kafka.LongestRedelivery
	return caps
}

// Locate returns the names on the cluster.
func (s *Settings) Locate(topic, group string) string {
	return fmt.Sprintf("topic %s, consumer group %s", s.topic(topic), s.group(group))
}

// Names returns the names on the cluster; see [transport.Namer].
func (s *Settings) Names() (topics, groups map[string]string) { return s.names().Describe() }

func (s *Settings) names() names.Map {
	return names.Map{Prefix: s.Prefix, Topics: s.Topics, Groups: s.Groups}
}

func (s *Settings) topic(name string) string { return s.names().Topic(name) }
func (s *Settings) group(name string) string { return s.names().Group(name) }

// Check returns an error for each invalid name, for a certificate without its key, and for a password
// or token without TLS.
func (s *Settings) Check() error {
	errs := []error{s.names().CheckForKafka()}
	if s.TLS != nil {
		errs = append(errs, brokers.CheckKafkaTLS(s.TLS.Cert, s.TLS.Key))
	}
	if !s.NoTLS && s.sendsClearText() {
		errs = append(errs, brokers.KafkaClearTextError())
	}
	return errors.Join(errs...)
}

// recordOverhead is room for the key, the UUID and the lengths of the headers. With the default
// limit, a batch stays below the default limit of a broker.
const recordOverhead = 48_000

func (s *Settings) client() (*sarama.Config, error) {
	c := sarama.NewConfig()
	c.ClientID = "seambus"
	c.Metadata.Full, c.Metadata.AllowAutoTopicCreation = false, false
	c.Producer.RequiredAcks, c.Producer.Retry.Max = sarama.WaitForAll, 10
	c.Producer.MaxMessageBytes = s.MaxMessageBytes + recordOverhead
	c.Consumer.Offsets.Initial, c.Consumer.IsolationLevel = sarama.OffsetOldest, sarama.ReadCommitted
	if s.TLS != nil {
		files, err := tlsfiles.Load(s.TLS.CA, s.TLS.Cert, s.TLS.Key, s.TLS.ServerName)
		if err != nil {
			return nil, fmt.Errorf("tls: %w", err)
		}
		c.Net.TLS.Enable, c.Net.TLS.Config = true, files
	}
	s.applyLoginAndSarama(c)
	c.Producer.Return.Successes, c.Producer.Return.Errors, c.Consumer.Return.Errors = true, true, true
	errs := []error{c.Validate()}
	if c.Producer.RequiredAcks != sarama.WaitForAll {
		errs = append(errs, fmt.Errorf("sarama: Producer.RequiredAcks is %d, so a leader change can lose events: set it to WaitForAll", c.Producer.RequiredAcks))
	}
	if p := c.Producer.Partitioner; p != nil && !p("").RequiresConsistency() {
		errs = append(errs, errors.New("sarama: Producer.Partitioner ignores the key, which breaks per-key ordering: use a hash partitioner"))
	}
	return c, errors.Join(errs...)
}
