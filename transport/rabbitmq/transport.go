// Package rabbitmq is the transport for RabbitMQ 3.10 and newer. It uses only the public API of Seambus.
//
// A topic is a fanout exchange. A group is one quorum queue with a single active consumer: that
// process handles keys in parallel, and the others wait. Messages have the format of
// watermill-amqp. See docs/reference/rabbitmq.md.
//
// # Existing exchanges and queues
//
// Seambus publishes without a routing key, so on a topic exchange only queues that are bound with #
// get its events. An exchange that has neither the type fanout nor topic is refused, because no
// binding gives a group all its messages. Bind a fanout exchange to it with the keys that you need,
// and name that one.
//
// Besides the required arguments, a queue may have arguments that neither drop nor reorder events:
// those for a dead-letter exchange, for the place and number of replicas, for memory and for
// consumer timeouts, a maximum length with x-overflow: reject-publish, and an accepted lifetime. A
// service refuses other queues, but it can compare the arguments only if its RabbitMQ user has the
// right configure on the queue. A service without create does not check the binding.
//
// A group without an inbox needs a queue for its dead letters. `seambus create` makes it only for
// the groups under subscriptions. For a group that exists only in code, a service with create makes
// the queue with the first letter. Without create and without the queue, the letter's key waits,
// and the log says what to do.
//
// # Policies
//
// `seambus check` reads the policies and operator policies of the exchanges and queues that exist.
// It fails if one of them sets one of these keys:
//
//   - delivery-limit: Restarts of a consumer delete waiting events.
//   - max-length, max-length-bytes: A full queue deletes its oldest events. With overflow:
//     reject-publish the command only warns. A full queue then rejects new events, and they wait in
//     the outbox. The relay sends them again and again, and the topic's other queues accept them
//     each time, so their groups get copies.
//   - message-ttl, expires: Events that wait too long are deleted.
//   - delayed-retry-type, federation-upstream, federation-upstream-set: Events of one key can
//     overtake each other.
//   - alternate-exchange: An event that no group gets counts as published.
//
// With the setting retention, the check accepts a message-ttl of that length. It fails if the
// lifetime is shorter, and warns if a queue has a longer one or none. It accepts an expires of at
// least this length, except on a queue for dead letters. Such a queue has no consumer, so it would
// expire with new letters too. The same rules hold for the arguments x-message-ttl and x-expires of
// an existing queue. On RabbitMQ 4.3 the check warns if the policy lacks
// consumer-disconnected-timeout. With the value 1000, the loss of a node stopped a group for 1.2
// seconds on a build from source.
//
// # Lag
//
// AMQP does not count prefetched messages, so the lag needs management. The API's count is up to 15
// seconds old. Seambus adds what it can see at once: the messages that wait in the queue or in its
// own process. So `seambus status` can show a lag of zero for up to 15 seconds after another
// process has received an event. If the API has no recent count, for example in a queue's first
// seconds, the lag is unknown. If the broker's statistics are off, Seambus reads the queue's totals
// instead. RabbitMQ 3.10 has none for a single queue, so there the lag is unknown, and
// `seambus check` tells you to enable the statistics.
//
// RabbitMQ counts only the active process as a member, and does not show which events wait. As on
// SQS, `seambus status` and `seambus verify` compare the outbox with the inbox instead.
//
// # Limits
//
//   - The active process holds up to 1,000 unfinished events of each subscription. You
//     cannot change this limit: if the processes of a group had different limits, RabbitMQ could
//     reorder events when one process takes over from another. If all 1,000 events wait behind
//     failing events, other keys wait too, and /readyz says so after 30 seconds. An inbox takes
//     failing events out of the way.
//   - A publisher waits for the broker's confirm between two events of one key. So one key is
//     limited by the broker's disk, and many keys are sent together.
//   - Headers may have 127 KiB together. Metadata must not be named CC or BCC.
//   - RabbitMQ up to 4.2 closes a consumer after the consumer timeout, for example during a pause.
//     The events then come again in order.
//   - According to the release notes of RabbitMQ 4.3, a timeout there takes back only some of a
//     consumer's messages, which could change their order. So Seambus asks for a timeout of 24
//     days.
//
// # Files in reading order
//
//	driver.go      the settings
//	connect.go     servers, login and TLS
//	names.go       the names of exchanges and queues
//	topology.go    exchanges and queues
//	prepare.go     binding the queues of several groups atomically
//	arguments.go   their arguments and types
//	publisher.go   confirms, returns and alarms
//	source.go      one member of a group
//	spill.go       its payloads that exceed read_ahead
//	wire.go        the format of messages
//	management.go  the lag, from the management API
//	examine.go     what `seambus check` finds
//	parallel.go    several exchanges or queues at the same time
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

// rabbitTransport is a client of RabbitMQ. [Settings.Open] returns it.
type rabbitTransport struct {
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
	created  sync.Map         // the new queues that ensureQueue has not reported yet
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
	transport.Preparer
	transport.Reporter
	transport.Retainer
} = (*rabbitTransport)(nil)

// connect returns a transport whose login the broker has accepted.
func (s *Settings) connect(ctx context.Context, needs transport.Needs) (*rabbitTransport, error) {
	if err := s.Check(); err != nil {
		return nil, err
	}
	t := &rabbitTransport{settings: *s, needs: needs, log: cmp.Or(needs.Logger, slog.New(slog.DiscardHandler))}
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
// [transport.ErrTopicUnavailable], unless its topic is in Unread of [transport.Needs].
func (t *rabbitTransport) Publisher() message.Publisher { return &publisher{t: t} }

// Subscriber returns a new member of a group. A group gets the messages that were published after its
// queue was created.
func (t *rabbitTransport) Subscriber(cfg transport.SubscriberConfig) (transport.Subscriber, error) {
	return t.engine.Subscriber(cfg)
}

// Capabilities returns what the transport supports.
func (t *rabbitTransport) Capabilities() transport.Capabilities { return t.settings.Capabilities() }

// Locate returns the queue of a group.
func (t *rabbitTransport) Locate(topic, group string) string { return t.settings.Locate(topic, group) }

// Names returns the names of exchanges and queues; see [transport.Namer].
func (t *rabbitTransport) Names() (topics, groups map[string]string) { return t.settings.Names() }

// Retention returns the setting retention; see [transport.Retainer]. If that is zero, the error matches
// [errors.ErrUnsupported]: a queue then keeps a message until its group has handled it.
func (t *rabbitTransport) Retention(context.Context, string) (time.Duration, error) {
	if t.settings.Retention == 0 {
		return 0, fmt.Errorf("rabbitmq: retention is not set: %w", errors.ErrUnsupported)
	}
	return t.settings.Retention, nil
}

// Incidents returns stalls and deleted queues; see [transport.Reporter].
func (t *rabbitTransport) Incidents() []transport.Incident { return t.engine.Incidents() }

// Ping returns nil if the broker answers, and no alarm blocks this process's publisher.
func (t *rabbitTransport) Ping(ctx context.Context) error {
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
func (t *rabbitTransport) Close() error {
	t.engine.Close()
	var closing sync.WaitGroup
	closing.Go(t.requests.close)
	closing.Go(t.publishing.close)
	closing.Wait()
	return nil
}
