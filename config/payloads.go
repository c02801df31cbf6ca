package config

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/claimcheck"
	"github.com/seambus/seambus/payload"
)

// Payloads configures the store for large payloads; see package payload.
type Payloads struct {
	URL       string        `config:"url,required" doc:"The bucket, as a URL of gocloud.dev/blob: file:///directory, s3://bucket?region=eu-west-1, gs://bucket or azblob://container. The program needs config.WithPayloadDriver."`
	Retention time.Duration `config:"retention" min:"24h" doc:"Minimum time that this service's objects are kept. They are kept longer if the broker retains their messages for longer. Default: 720h, but objects are never deleted if the broker keeps unread messages without a time limit, as the sql transport and RabbitMQ do."`
}

// WithPayloadDriver sets the function that opens the URL of the payloads setting, usually
// blobstore.Open. It is separate from this package, so that other programs do not link gocloud.
func WithPayloadDriver(open payload.Driver) Option {
	return option(func(c *options) { c.payloadDriver = open })
}

var errNoPayloadDriver = errors.New("the program has no driver for the payload store: pass config.WithPayloadDriver(blobstore.Open)")

// payloadStore opens the store. Without the setting, the result's Bucket is nil.
func (c *Config) payloadStore(ctx context.Context) (s payload.Store, err error) {
	switch in := c.in(); {
	case in.kit != nil && in.file.Has("payloads"):
		s.Bucket = in.kit.Payloads
	case c.Payloads == nil:
		return s, nil
	case in.payloadDriver == nil:
		return s, errNoPayloadDriver
	default:
		if s.Bucket, err = in.payloadDriver(ctx, c.Payloads.URL); err != nil {
			return payload.Store{}, err
		}
	}
	if s.Service = c.Service; c.Payloads != nil {
		s.Retention = c.Payloads.Retention
	}
	return s, nil
}

// PayloadStore opens the store of c. Without the setting, the result's Bucket is nil. Otherwise the
// caller must close it.
func (internals) PayloadStore(ctx context.Context, c *Config) (payload.Store, error) {
	s, err := c.payloadStore(ctx)
	if err != nil {
		return s, sorted(c.in().name, []Problem{c.failed(err, "payloads", "url")})
	}
	return s, nil
}

// SweepPayloads deletes expired objects until ctx is canceled, for a program that does not run the bus.
func (internals) SweepPayloads(ctx context.Context, s *Stack) {
	if client := s.payloadClient(); client != nil {
		client.Run(ctx, broker.Of(s.routes), s.Logger())
	}
}

func (s *Stack) openPayloads(ctx context.Context) []Problem {
	var err error
	if s.payloads, err = s.config.payloadStore(ctx); err != nil {
		return []Problem{s.config.failed(err, "payloads", "url")}
	}
	return nil
}

// payloadClient returns nil without the setting.
func (s *Stack) payloadClient() *claimcheck.Client {
	client, _ := claimcheck.New(s.payloads) // it fails only without a bucket
	return client
}

// payloads checks that the store can be listed. It cannot check the privilege to write, because an
// examination changes nothing.
func (x *examination) payloads(ctx context.Context) {
	c := x.config
	s, err := c.payloadStore(ctx)
	if s.Bucket != nil {
		err = errors.Join(claimcheck.Ping(ctx, s.Bucket), s.Bucket.Close())
	}
	switch {
	case err != nil:
		x.wrong(err, "payloads", "url")
	case s.Bucket != nil:
		x.fine("the store can be listed; writing was not tried", "payloads", "url")
	}
	if c.Payloads == nil || c.Payloads.Retention > 0 || len(c.Outboxes) == 0 {
		return
	}
	for _, b := range c.brokers() {
		if b.settings().KeepsUnread() {
			x.warn(fmt.Sprintf("objects are never deleted, because %s may keep unread messages without a time limit", b.Name),
				"set retention to more than the longest time that a consumer may be behind", "payloads")
		}
	}
}
