// Package rabbitmq is the transport for RabbitMQ 3.10 and newer. It uses only the public API of Seambus.
//
// A topic is a fanout exchange. A group is one quorum queue with a single active consumer: that
// process handles keys in parallel, and the others stand by. Messages have the format of
// watermill-amqp. See docs/reference/rabbitmq.md.
//
// # Files in reading order
//
//	driver.go      the settings
//	connect.go     servers, login and TLS
//	names.go       the names of exchanges and queues
//	topology.go    exchanges and queues
//	arguments.go   their arguments and types
//	publisher.go   confirms, returns and alarms
//	source.go      one member of a group
//	wire.go        the format of messages
//	management.go  the lag, from the management API
//	examine.go     what `seambus check` finds
package rabbitmq

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/delivery"
)

// Transport is a client of RabbitMQ. [Settings.Open] returns it.
type Transport struct {
	settings Settings
	needs    transport.Needs
	log      *slog.Logger
	dialer   *dialer
	engine   *delivery.Engine

	// During an alarm the broker stops reading from each connection that publishes. So requests have a
	// connection of their own, and so has each subscription: its acks are what ends the alarm.
	requests, publishing *link

	idle     chan *confirming // channels that no call of Publish uses; nil stands for one that is not open
	declared sync.Map         // topics whose exchange Publish need not create
	bound    sync.Map         // the topic of each queue that this process uses
	sources  sync.Map         // the *source of each subscription, as keys
	samples  sync.Map         // the latest sample of each queue
}

var _ interface {
	transport.Transport
	transport.Beginner
	transport.Finder
	transport.Inspector
	transport.Lagger
	transport.Locator
	transport.Namer
	transport.Pinger
	transport.Reporter
	transport.Retainer
} = (*Transport)(nil)

// connect returns a transport whose login the broker has accepted.
func (s *Settings) connect(ctx context.Context, needs transport.Needs) (*Transport, error) {
	if err := s.Check(); err != nil {
		return nil, err
	}
	t := &Transport{settings: *s, needs: needs, log: cmp.Or(needs.Logger, slog.New(slog.DiscardHandler))}
	t.settings.Create = s.Create && !needs.ReadOnly
	t.dialer = &dialer{settings: &t.settings, reload: needs.Reload}
	t.requests = newLink(t.dialer, "requests")
	t.publishing = newLink(t.dialer, "publisher")
	t.engine = delivery.New("rabbitmq", t.join, t.log)
	t.idle = make(chan *confirming, maxChannels)
	for range maxChannels {
		t.idle <- nil
	}
	if _, err := t.requests.get(ctx); err != nil {
		return nil, err
	}
	return t, nil
}

// Publisher returns a publisher. It sends different keys together, and waits for the broker's confirm
// between two messages of one key. A message that no queue takes fails with
// [transport.ErrTopicUnavailable].
func (t *Transport) Publisher() message.Publisher { return &publisher{t: t} }

// Subscriber returns a new member of a group. A group gets the messages that were published after its
// queue was created.
func (t *Transport) Subscriber(cfg transport.SubscriberConfig) (transport.Subscriber, error) {
	return t.engine.Subscriber(cfg)
}

// Capabilities returns what the transport supports.
func (t *Transport) Capabilities() transport.Capabilities { return t.settings.Capabilities() }

// Locate returns the queue of a group.
func (t *Transport) Locate(topic, group string) string { return t.settings.Locate(topic, group) }

// Names returns the names of exchanges and queues; see [transport.Namer].
func (t *Transport) Names() (topics, groups map[string]string) { return t.settings.Names() }

// Retention returns the setting retention; see [transport.Retainer]. If that is zero, the error matches
// [errors.ErrUnsupported]: a queue then keeps a message until its group has handled it.
func (t *Transport) Retention(context.Context, string) (time.Duration, error) {
	if t.settings.Retention == 0 {
		return 0, fmt.Errorf("rabbitmq: retention is not set: %w", errors.ErrUnsupported)
	}
	return t.settings.Retention, nil
}

// Incidents returns stalls and deleted queues; see [transport.Reporter].
func (t *Transport) Incidents() []transport.Incident { return t.engine.Incidents() }

// Ping returns nil if the broker answers, and no alarm blocks this process's publisher.
func (t *Transport) Ping(ctx context.Context) error {
	err := t.request(ctx, func(*amqp.Channel) error { return nil })
	if c := t.publishing.current.Load(); err == nil && c != nil && !c.IsClosed() {
		err = context.Cause(c.unblocked())
	}
	if err != nil {
		return fmt.Errorf("rabbitmq: %w", unavailable(err))
	}
	return nil
}

// Close ends all subscriptions and disconnects.
func (t *Transport) Close() error {
	t.engine.Close()
	var closing sync.WaitGroup
	closing.Go(t.requests.close)
	closing.Go(t.publishing.close)
	closing.Wait()
	return nil
}
