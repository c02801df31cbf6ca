package pubsub

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/seambus/seambus/transport"
)

// NewDriver makes a Watermill Pub/Sub available in the config file. Pass the result to
// config.WithDrivers and cli.Main. scheme must be lowercase. For example, the scheme "redis"
// enables both of these forms:
//
//	transport: redis://app:${env:PASSWORD}@host:6379/0
//	transport: {redis: {url: "${env:URL}"}} # this URL may have any scheme
//
// open receives the URL with its references resolved, and returns the Pub/Sub; see [New]. Name
// defaults to scheme, and Logger to the configuration's logger. Read-only commands also call open,
// so it should not create anything on the broker. It must not retain ctx. An error from open fails
// startup, so a service can start during a broker outage only if open does not connect.
//
// The driver redacts the URL and its secrets in errors from open, and in errors and panics from the
// publisher and the subscribers. See examples/redis/README.md for a complete example.
func NewDriver(scheme string, open func(ctx context.Context, url string) (Config, error)) transport.Driver {
	return func() transport.Settings { return &settings{scheme: scheme, open: open} }
}

type settings struct {
	URL transport.Secret `config:"url,url,required" doc:"URL of the Pub/Sub. Use references for any secrets in it."`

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
