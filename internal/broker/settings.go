package broker

import (
	"context"
	"errors"
	"fmt"
	"net/url"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/transport"
)

// Settings is the settings of a driver with the methods of all optional interfaces. It is also a transport
// that can only be described, so a configuration is checked without a broker.
type Settings struct{ given transport.Settings }

// SettingsOf returns s as [Settings]. s may be nil.
func SettingsOf(s transport.Settings) Settings { return Settings{s} }

// Promises reports whether [Settings.Capabilities] has the driver's own word.
func (s Settings) Promises() bool {
	_, ok := s.given.(transport.Promiser)
	return ok
}

// Capabilities implements [transport.Promiser]. If the driver promises nothing, only Open can tell what it supports.
func (s Settings) Capabilities() transport.Capabilities {
	switch p := s.given.(type) {
	case nil:
		return transport.Capabilities{Durable: true}
	case transport.Promiser:
		return p.Capabilities()
	}
	return transport.Capabilities{Name: s.given.Scheme(), Durable: true}
}

// KeepsUnread reports whether the broker is known to keep a message until it is read, without a time limit.
func (s Settings) KeepsUnread() bool {
	if k, ok := s.given.(interface{ KeepsUnread() bool }); ok {
		return k.KeepsUnread()
	}
	caps := s.Capabilities()
	return caps.Durable && (caps.InDatabase || caps.PlainPubSub)
}

// Locate implements [transport.Locator].
func (s Settings) Locate(topic, group string) string {
	if l, ok := s.given.(transport.Locator); ok {
		return l.Locate(topic, group)
	}
	return ""
}

// Names implements [transport.Namer].
func (s Settings) Names() (topics, groups map[string]string) {
	if n, ok := s.given.(transport.Namer); ok {
		return n.Names()
	}
	return nil, nil
}

// ChecksNeeds reports whether [Settings.CheckNeeds] can fail.
func (s Settings) ChecksNeeds() bool {
	_, ok := s.given.(transport.NeedsChecker)
	return ok
}

// CheckNeeds implements [transport.NeedsChecker].
func (s Settings) CheckNeeds(needs transport.Needs) error {
	if c, ok := s.given.(transport.NeedsChecker); ok {
		return c.CheckNeeds(needs)
	}
	return nil
}

// Examiner returns nil if the driver cannot examine its broker.
func (s Settings) Examiner() transport.Examiner {
	e, _ := s.given.(transport.Examiner)
	return e
}

// CreateMissing implements [transport.Creator].
func (s Settings) CreateMissing(ctx context.Context, needs transport.Needs) error {
	if c, ok := s.given.(transport.Creator); ok {
		return c.CreateMissing(ctx, needs)
	}
	return fmt.Errorf("the %s driver cannot create topics or queues: use the broker's own tools", s.given.Scheme())
}

// Planner returns nil if the driver cannot tell what it would create.
func (s Settings) Planner() transport.Planner {
	p, _ := s.given.(transport.Planner)
	return p
}

// URLSchemes returns the driver's own scheme, and then those of its broker's standard URLs.
func (s Settings) URLSchemes() []string {
	if r, ok := s.given.(transport.URLReader); ok {
		return append([]string{s.given.Scheme()}, r.URLSchemes()...)
	}
	return []string{s.given.Scheme()}
}

// ReadURL implements [transport.URLReader].
func (s Settings) ReadURL(u *url.URL) (url.Values, error) {
	if r, ok := s.given.(transport.URLReader); ok {
		return r.ReadURL(u)
	}
	return nil, errors.ErrUnsupported
}

// Publisher returns nil, because a description cannot run.
func (Settings) Publisher() message.Publisher { return nil }

// Subscriber fails.
func (Settings) Subscriber(transport.SubscriberConfig) (transport.Subscriber, error) {
	return nil, errors.New("config: a description cannot run")
}

// Close does nothing.
func (Settings) Close() error { return nil }
