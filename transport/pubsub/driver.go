package pubsub

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/seambus/seambus/transport"
)

// NewDriver returns a driver for config.WithDrivers and cli.Main. With the scheme "redis", a
// configuration can then have either of these lines:
//
//	transport: redis://app:${env:PASSWORD}@host:6379/0
//	transport: {redis: {url: "${env:URL}"}} # this URL may have any scheme
//
// Write scheme in lower case. open gets the URL with its references resolved, and returns the
// Pub/Sub; see [New]. By default its Name is scheme, and its Logger is that of the configuration.
// Commands that only read also call open, so it should create nothing on the broker. It must not
// keep ctx. An error of open ends the start, so a service starts without its broker only if open
// does not connect.
//
// The driver hides the URL and its secrets in the errors of open, and in the errors and panics of
// the publisher and the subscribers. examples/redis/README.md shows all steps.
func NewDriver(scheme string, open func(ctx context.Context, url string) (Config, error)) transport.Driver {
	return func() transport.Settings { return &settings{scheme: scheme, open: open} }
}

type settings struct {
	URL transport.Secret `config:"url,url,required" doc:"The URL of the Pub/Sub. Write its secrets as references."`

	scheme string
	open   func(context.Context, string) (Config, error)
}

func (s *settings) Scheme() string { return s.scheme }

func (s *settings) Open(ctx context.Context, needs transport.Needs) (transport.Transport, error) {
	if s.open == nil {
		return nil, fmt.Errorf("%s: the function passed to pubsub.NewDriver is nil", s.scheme)
	}
	filter := driverFilter(s.URL.Reveal())
	cfg, err := s.open(ctx, s.URL.Reveal())
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.scheme, filter(err))
	}
	cfg.Name = cmp.Or(cfg.Name, s.scheme)
	cfg.Logger = cmp.Or(cfg.Logger, needs.Logger)
	cfg.Unread = slices.Concat(cfg.Unread, needs.Unread)
	t, err := New(cfg)
	if err != nil {
		return nil, err
	}
	t.filter = filter
	return t, nil
}
