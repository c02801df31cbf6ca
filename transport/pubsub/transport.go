// Package pubsub adapts any Watermill Pub/Sub to a Seambus transport. Packages watermillkafka,
// watermillsqs and watermillsql build on it, and can be used from the config file.
//
// A handler receives a copy of the Pub/Sub's message, and the original is acknowledged only after
// the copy is. A message that must be retried stays unacknowledged and waits in this process, so
// retry delays work on every Pub/Sub. If the original's context is canceled, the handler's context
// is canceled with [transport.ErrLeaseLost]. On shutdown, the Pub/Sub's subscriber is closed after
// the handlers have finished.
//
// Many Pub/Subs deliver a subscriber's next message only after an ack. Set [Config.MaxSubscribers]
// to handle several messages concurrently. A bus moves an event that keeps failing into its inbox;
// without an inbox, that event may block other keys.
package pubsub

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/ThreeDotsLabs/watermill/pubsub/gochannel"

	"github.com/seambus/seambus/internal/nilcheck"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/delivery"
	"github.com/seambus/seambus/transport/internal/reach"
	"github.com/seambus/seambus/transport/internal/wmdriver"
)

// Config describes a Pub/Sub.
//
// A timeout or connection failure in Publish or Subscribe is treated as an outage: a relay pauses,
// and a service with an outbox still starts. To mark another error as transient, make it wrap
// [transport.ErrUnreachable]. Any other error from the first Subscribe fails startup.
type Config struct {
	// Publisher is required. It must be safe for concurrent use, and must return nil only if the
	// broker has accepted the messages. An outbox retries every error that is not
	// [transport.Permanent]. Closing the transport closes Publisher.
	Publisher message.Publisher
	// Subscriber returns a new subscriber that is a member of group. The transport subscribes it to
	// one topic, and closes it afterward unless it is also the Publisher. If the subscriber keeps
	// logging errors to log, the transport reports a stall. If Subscriber is nil, the transport only
	// publishes.
	Subscriber func(group string, log watermill.LoggerAdapter) (message.Subscriber, error)
	// MaxSubscribers limits the number of subscribers per subscription, which is also capped by the
	// subscription's concurrency. The default is 1. Raise it if a subscriber receives one message at
	// a time, as on Redis Streams and AMQP.
	//
	// With more than one, a group's subscribers must share its messages, and the Subscriber function
	// must be safe for concurrent use. Unless Ordered is true, events with the same key are then
	// reordered even within one process. With InProcess, more than one is an error.
	MaxSubscribers int

	// Ordered declares that no member of a group receives a message before the previous one with the
	// same [transport.Key] was acknowledged. The transport cannot verify this, but package
	// transporttest can. If it is false, subscriptions require bus.WithAnyOrder.
	Ordered bool
	// Atomic declares that Publisher stores either all messages of a call, in order, or none. If it
	// is false, each message is published in a separate call.
	Atomic bool
	// InProcess declares that messages are lost when this process exits. An outbox then marks a row
	// as published only after all groups have acknowledged it. It is implied for a GoChannel.
	InProcess bool
	// Unread lists topics that need no group, like the unread setting; "*" matches all topics. It
	// applies only with InProcess. By default, the rows of a topic without a group wait in the
	// outbox.
	Unread []string
	// Limits describes the largest message. Default: no limits.
	Limits transport.Limits
	// Topic returns the Pub/Sub's name of a topic. Default: the same name.
	Topic func(topic string) string
	// Name appears in logs and errors. Default: "watermill".
	Name string
	// Logger receives the subscribers' errors. By default, nothing is logged.
	Logger *slog.Logger
}

// Transport is a [transport.Transport] on a Watermill Pub/Sub.
type Transport struct {
	cfg       Config
	filter    errorFilter
	engine    *delivery.Engine
	publisher *publisher
	unsettled *unsettled // nil unless cfg.InProcess
	closing   sync.Once
}

var (
	_ transport.Transport = (*Transport)(nil)
	_ transport.Reporter  = (*Transport)(nil)
	_ transport.InProcess = (*Transport)(nil)
)

// New returns a transport for the Pub/Sub, without calling its publisher or creating a subscriber.
//
// Set Ordered if the Pub/Sub preserves ordering; otherwise the bus requires bus.WithAnyOrder. Pass
// the same transport to outbox.New(db, t) and bus.New(t, bus.WithInbox(in)). Start the relay only
// after <-b.Ready(), because a GoChannel does not deliver events published before a group
// subscribed.
//
// Delivery counts are kept only in each process's memory, and message loss on the broker is not
// detected. `seambus verify` may report "unknown" for events that are waiting on the broker.
func New(cfg Config) (*Transport, error) {
	cfg.Name = cmp.Or(cfg.Name, "watermill")
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	if nilcheck.IsNil(cfg.Publisher) {
		return nil, fmt.Errorf("%s: Publisher is nil (did you check the error from its constructor?)", cfg.Name)
	}
	if cfg.Topic == nil {
		cfg.Topic = func(topic string) string { return topic }
	}
	_, isChannel := cfg.Publisher.(*gochannel.GoChannel)
	cfg.InProcess = cfg.InProcess || isChannel
	switch {
	case cfg.MaxSubscribers < 0:
		return nil, fmt.Errorf("%s: MaxSubscribers is %d, want zero for the default or more", cfg.Name, cfg.MaxSubscribers)
	case cfg.MaxSubscribers > 1 && cfg.InProcess: // a GoChannel would give each message to all of them
		return nil, fmt.Errorf("%s: an in-process Pub/Sub has one subscriber per subscription: remove MaxSubscribers", cfg.Name)
	}
	t := &Transport{cfg: cfg, filter: reach.Unanswered}
	if cfg.InProcess {
		t.unsettled = newUnsettled(cfg.Unread)
	}
	t.engine = delivery.New(cfg.Name, t.open, cfg.Logger)
	t.publisher = newPublisher(t)
	return t, nil
}

// Publisher returns the publisher. If a message's context is canceled, Publish returns immediately,
// but the Pub/Sub may still send the message.
func (t *Transport) Publisher() message.Publisher { return t.publisher }

// Subscriber returns a new member of a group.
func (t *Transport) Subscriber(cfg transport.SubscriberConfig) (transport.Subscriber, error) {
	if t.cfg.Subscriber == nil {
		return nil, fmt.Errorf("%s: the transport only publishes: set Subscriber in its Config", t.cfg.Name)
	}
	return t.engine.Subscriber(cfg)
}

// Capabilities returns what the [Config] declares. The maximum delay is five minutes.
func (t *Transport) Capabilities() transport.Capabilities {
	caps := wmdriver.Capabilities(t.cfg.Name, t.cfg.Limits)
	caps.Durable, caps.Unordered, caps.PlainPubSub = !t.cfg.InProcess, !t.cfg.Ordered, true
	return caps
}

// Broker returns t if the Pub/Sub is in this process, and otherwise nil; see [transport.InProcess]. A
// bus and its outbox must then share t, because only t knows which groups an event waits for.
func (t *Transport) Broker() any {
	if !t.cfg.InProcess {
		return nil
	}
	return t
}

// Incidents returns a stall for each subscription that has failed for 30 seconds.
func (t *Transport) Incidents() []transport.Incident { return t.engine.Incidents() }

// Close closes all subscriptions and then the publisher, waiting at most 30 seconds for each.
func (t *Transport) Close() (err error) {
	t.closing.Do(func() {
		t.engine.Close()
		if err = t.publisher.shut(); err != nil {
			err = fmt.Errorf("%s: close: %w", t.cfg.Name, err)
		}
	})
	return err
}

// closeWithin limits the wait for Close of a Pub/Sub, which has no context.
const closeWithin = 30 * time.Second

var errHangs = errors.New("the Pub/Sub has not closed within 30 seconds")
