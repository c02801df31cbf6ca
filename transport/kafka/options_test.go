package kafka

import (
	"context"
	"crypto/tls"
	"errors"
	"maps"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// These options let tests change single settings.

func WithClientID(id string) Option { return option(func(c *config) { c.ClientID = id }) }

func WithClientOptions(opts ...kgo.Opt) Option {
	return option(func(c *config) { c.ClientOptions = slices.Concat(c.ClientOptions, opts) })
}

func WithCommitInterval(d time.Duration) Option {
	return option(func(c *config) { c.CommitInterval = d })
}

func WithCompression(name string) Option { return option(func(c *config) { c.Compression = name }) }

func WithDeliveryTimeout(d time.Duration) Option {
	return option(func(c *config) { c.DeliveryTimeout = d })
}

func WithInstanceID(id string) Option { return option(func(c *config) { c.InstanceID = id }) }

func WithMaxGap(n int) Option { return option(func(c *config) { c.MaxGap = n }) }

func WithMaxMessageBytes(n int) Option { return option(func(c *config) { c.MaxMessageBytes = n }) }

func WithMaxWaiting(n int) Option {
	return option(func(c *config) { c.MaxWaiting, c.waitingIsSet = n, true })
}

func WithOAuthBearer(token func(context.Context) (string, error), extensions map[string]string) Option {
	if token == nil {
		token = func(context.Context) (string, error) { return "", errors.New("the function of WithOAuthBearer is nil") }
	}
	return option(func(c *config) { c.sasl = bearer(token, maps.Clone(extensions)) })
}

func WithPlain(user, password string) Option {
	return option(func(c *config) { c.sasl = plain.Auth{User: user, Pass: password}.AsMechanism() })
}

func WithPrefix(prefix string) Option { return option(func(c *config) { c.Prefix = prefix }) }

func WithProtocolVersion(release string) Option {
	return option(func(c *config) { c.ProtocolVersion = release })
}

func WithRevokeGrace(d time.Duration) Option {
	return option(func(c *config) { c.RevokeGrace, c.graceIsSet = d, true })
}

func WithSCRAM256(user, password string) Option {
	return option(func(c *config) { c.sasl = scram.Auth{User: user, Pass: password}.AsSha256Mechanism() })
}

func WithSCRAM512(user, password string) Option {
	return option(func(c *config) { c.sasl = scram.Auth{User: user, Pass: password}.AsSha512Mechanism() })
}

func WithSessionTimeout(d time.Duration) Option {
	return option(func(c *config) { c.SessionTimeout = d })
}

func WithTLS(c *tls.Config) Option {
	if c == nil {
		c = new(tls.Config)
	}
	return option(func(cfg *config) {
		cfg.dialer = func(d *net.Dialer) dialFunc { return (&tls.Dialer{NetDialer: d, Config: c}).DialContext }
	})
}

func WithTopicCreation(t TopicConfig) Option {
	return option(func(c *config) { c.Create = &t })
}

func New(ctx context.Context, brokers []string, opts ...Option) (*kafkaTransport, error) {
	settings := defaults()
	settings.Brokers = brokers
	return connect(ctx, settings.config(opts...))
}

type TopicConfig = TopicSettings

type Option = option
