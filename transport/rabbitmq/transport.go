// Package rabbitmq is the transport for RabbitMQ 3.10 and newer. It uses only the public API of
// Seambus.
//
// A topic is a fanout exchange, and a group is a quorum queue with a single active consumer. The
// active process handles different keys in parallel, while the others stand by. The message format
// is compatible with watermill-amqp. See docs/reference/rabbitmq.md.
//
// # Existing exchanges and queues
//
// Seambus publishes without a routing key, so on a topic exchange, only queues that are bound with
// # receive its events. Exchange types other than fanout and topic are rejected, because no binding
// would deliver all their messages to a group. To consume from such an exchange, bind a fanout
// exchange to it with the routing keys that you need, and configure that one.
//
// In addition to the required arguments, a queue may have any that neither drop nor reorder events:
// a dead-letter exchange, replica placement and count, memory settings, consumer timeouts, a
// maximum length with x-overflow: reject-publish, and an accepted TTL. A service rejects other
// queues, but can compare the arguments only if its RabbitMQ user has the configure permission on
// the queue. Without the create setting, it does not check the binding.
//
// A group without an inbox needs a queue for its dead letters. `seambus create` creates it only for
// groups listed under subscriptions. For a group that is defined only in code, a service with the
// create setting creates it at the first dead letter. Otherwise, the dead letter blocks its key,
// and the log explains how to fix it.
//
// # Policies
//
// `seambus check` reads the policies and operator policies of existing exchanges and queues, and
// fails if they set any of the following:
//
//   - delivery-limit: Consumer restarts delete waiting events.
//   - max-length, max-length-bytes: A full queue deletes its oldest events. With overflow:
//     reject-publish, this is only a warning, because a full queue then rejects new events and they
//     wait in the outbox. However, the topic's other queues accept every retry by the relay, so
//     their groups receive duplicates.
//   - message-ttl, expires: Events that wait too long are deleted.
//   - delayed-retry-type, federation-upstream, federation-upstream-set: Events with the same key
//     can be reordered.
//   - alternate-exchange: An event that no group receives counts as published.
//
// To accept a message-ttl, set retention to the same duration. The check then fails if the TTL is
// shorter, and warns if it is longer or missing. It also accepts an expires of at least that
// duration, except on a dead-letter queue, which has no consumer and would expire along with recent
// dead letters. The same rules apply to the x-message-ttl and x-expires arguments of an existing
// queue.
//
// On RabbitMQ 4.3, the check warns if no policy sets consumer-disconnected-timeout. With a value of
// 1000, losing a node stopped a group for 1.2 seconds on a broker built from source.
//
// # Lag
//
// Reporting the lag requires the management setting, because AMQP does not count prefetched
// messages. The management API's count is up to 15 seconds old, so Seambus supplements it with the
// messages waiting in the queue or in its own process. `seambus status` can therefore show a lag of
// zero for up to 15 seconds after another process has received an event.
//
// The lag is unknown if the API has no recent count, for example just after a queue is created. If
// the broker's statistics are disabled, Seambus reads the queue's totals instead. RabbitMQ 3.10 has
// no totals for a single queue, so the lag is unknown there, and `seambus check` advises enabling
// statistics.
//
// RabbitMQ counts only the active process as a member, and cannot list waiting events. As on SQS,
// `seambus status` and `seambus verify` compare the outbox with the inbox instead.
//
// # Limits
//
//   - The active process prefetches up to 1,000 unfinished events per subscription. This is not
//     configurable, because RabbitMQ could reorder events during a takeover between processes with
//     different limits. If all 1,000 are blocked by failing events, other keys wait too, and
//     /readyz reports it after 30 seconds. An inbox avoids this by storing failing events.
//   - A publisher waits for the broker's confirm between events with the same key, so the
//     throughput of one key is limited by the broker's disk. Different keys are sent together.
//   - Headers are limited to 127 KiB in total, and metadata must not be named CC or BCC.
//   - RabbitMQ 4.2 and earlier closes a consumer after the consumer timeout, for example during a
//     pause. Its events are then redelivered in order.
//   - According to the RabbitMQ 4.3 release notes, a timeout in that version requeues only some of
//     a consumer's messages, which could reorder them. Seambus therefore requests a timeout of 24
//     days.
//
// # Files in reading order
//
//	driver.go      the settings
//	connect.go     servers, authentication and TLS
//	names.go       exchange and queue names
//	topology.go    exchanges and queues
//	prepare.go     binding the queues of several groups atomically
//	arguments.go   queue arguments and exchange types
//	publisher.go   confirms, returns and alarms
//	source.go      one member of a group
//	spill.go       payloads that exceed read_ahead
//	wire.go        the message format
//	management.go  the lag, from the management API
//	examine.go     the findings of `seambus check`
//	parallel.go    concurrent requests for several exchanges or queues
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
