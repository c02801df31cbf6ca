// Package pubsub makes any Watermill Pub/Sub a transport. The packages watermillkafka, watermillsqs
// and watermillsql build on it, and can be named in a configuration file.
//
// A handler gets a copy of the Pub/Sub's message. The transport acknowledges the original only after
// the copy. A message that must be tried again stays unacknowledged and waits in this process, so
// delays work on every Pub/Sub. If the original's context ends, the handler's context ends with
// [transport.ErrLeaseLost]. A shutdown closes the Pub/Sub's subscriber after the handlers have
// finished.
//
// Many Pub/Subs give a subscriber the next message only after an ack. Set MaxSubscribers in [Config]
// to handle several at the same time. A bus moves an event that keeps failing into its inbox; without
// an inbox, other keys may wait for that event.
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
// A timeout or a failed connection in Publish or Subscribe is an outage: a relay pauses, and a
// service with an outbox starts all the same. To mark another error that passes by itself, wrap
// [transport.ErrUnreachable] into it. Any other error of the first Subscribe ends the start.
type Config struct {
	// Publisher is required. It must be safe for concurrent use, and must return nil only if the
	// broker has accepted the messages. An outbox tries again after each error, unless
	// [transport.Permanent] is true for it. The transport's Close closes Publisher.
	Publisher message.Publisher
	// Subscriber returns a new subscriber that is a member of group. The transport subscribes it to
	// one topic, and closes it afterwards unless it is also the Publisher. If the subscriber keeps
	// logging errors to log, the transport reports a stall. Default: the transport only publishes.
	Subscriber func(group string, log watermill.LoggerAdapter) (message.Subscriber, error)
	// MaxSubscribers limits the subscribers of one subscription, which otherwise has as many as its
	// concurrency. Raise it if a subscriber gets one message at a time, as on Redis Streams and AMQP.
	// The subscribers of a group must share its messages, and the function Subscriber must be safe for
	// concurrent use. Unless Ordered is true, events of a key then overtake each other also in a
	// single process. With InProcess, more than one is an error. Default: 1.
	MaxSubscribers int

	// Ordered promises that no member of a group gets a message before the previous one with the
	// same [transport.Key] was acknowledged. The transport cannot check this; package transporttest
	// can. Default: no order, so a subscription runs only with bus.WithAnyOrder.
	Ordered bool
	// Atomic says that Publisher stores all messages of a call in their order, or none. Default:
	// each message has a call of its own.
	Atomic bool
	// InProcess says that messages are lost with this process. An outbox then marks a row as
	// published only after all groups have acknowledged it. Default: true only for a GoChannel.
	InProcess bool
	// Unread names topics that need no group, like the key unread; "*" stands for all. It applies only
	// with InProcess. Default: the rows of a topic without a group wait in the outbox.
	Unread []string
	// Limits describes the largest message. Default: no limits.
	Limits transport.Limits
	// Topic returns the Pub/Sub's name of a topic. Default: the same name.
	Topic func(topic string) string
	// Name appears in logs and errors. Default: "watermill".
	Name string
	// Logger gets the errors of the subscribers. Default: nothing is logged.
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

// New returns a transport. It calls neither the publisher nor a subscriber.
//
// If the Pub/Sub keeps the order of messages, set Ordered; otherwise the bus needs
// bus.WithAnyOrder. Pass the same transport to outbox.New(db, t) and bus.New(t, bus.WithInbox(in)).
// Start the relay only after <-b.Ready(), because a GoChannel gives a group no events from before its
// subscription.
//
// The transport counts deliveries only in the memory of each process, and does not report when the
// broker loses messages. `seambus verify` may say "unknown" for events that wait on the broker.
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

// Publisher returns the publisher. If the context of a message ends, Publish returns at once, but
// the Pub/Sub may still send the message.
func (t *Transport) Publisher() message.Publisher { return t.publisher }

// Subscriber returns a new member of a group.
func (t *Transport) Subscriber(cfg transport.SubscriberConfig) (transport.Subscriber, error) {
	if t.cfg.Subscriber == nil {
		return nil, fmt.Errorf("%s: the transport only publishes: set Subscriber in its Config", t.cfg.Name)
	}
	return t.engine.Subscriber(cfg)
}

// Capabilities returns what the [Config] promises. The longest delay is five minutes.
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

// Close ends all subscriptions, and then closes the publisher. It waits for each at most 30 seconds.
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
