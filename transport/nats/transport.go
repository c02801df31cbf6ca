// Package nats is the transport for NATS JetStream. It uses only the public API of Seambus.
//
// A topic is a stream with one subject for each partition. JetStream's own acknowledgements let
// messages of a key overtake each other when a group has several members, so they are not used.
// Instead each group has an entry in a key-value bucket, with its members and with the owner and
// position of each partition (group.go, entry.go). Members change it with compare-and-set
// (member.go). A member that loses to others posts its change, and they write it (note.go,
// turn.go). Members also notice a stream that has lost its end (rewind.go). The owner reads a partition
// from its position (cursor.go, consumer.go) and tracks what is finished (lease.go, idle.go). Lag
// and waiting messages are read without joining (inspect.go, scan.go), and so are new ones
// (follow.go). Requests are repeated while a cluster lacks a node or a leader (ask.go).
//
// Keys go to the same partitions as on Kafka. Metadata travels in headers; what NATS would change
// or obey is URL-encoded in the header Seambus-Escaped. CloudEvents attributes are read with the
// prefix ce_ and with the prefix ce- of the CloudEvents NATS binding. They are written with ce_,
// unless cloudevents_prefix selects the binding (binding.go).
//
// While the storage is full, positions are kept in a bucket in memory. When they return to the
// disk, two members can own a partition for a moment. This gives duplicates but no loss, and so
// can a restart of the full server.
//
// # What the server needs
//
// A stream has file storage, the retention policy limits, and one subject for each partition:
// seambus.orders.0 to seambus.orders.15. If the prefix or a topic's name contains a dot, the names
// of the stream and its subjects have = in its place. The bucket seambus_groups must have no TTL.
// Plan for these limits of the account:
//
//   - max_consumers: each stream needs (2 × partitions × groups) + 1. The factor is 2 because the
//     consumers of a killed process still count for a minute. `seambus status` and `seambus verify`
//     need the additional one. Each running `seambus tail` needs one more.
//   - max_streams: one for each topic, and one for each of the buckets seambus_groups and
//     seambus_overflow.
//   - Storage for all messages within the retention, and some memory for the bucket that is used
//     when the storage is full.
//   - If the account has max_bytes_required, create the streams and the buckets seambus_groups and
//     seambus_overflow yourself.
//
// A message that is larger than the max_payload of a leaf node's hub closes the link to the hub for
// all clients of the leaf node.
//
// You can create the bucket for a full storage with "nats kv add seambus_overflow --storage memory
// --replicas 3". A service with the setting create makes it when it is needed.
//
// # Limits
//
//   - A stream has at most 64 partitions. The headers of a message may have 64 KiB together.
//   - If the retention or a purge removes messages that a group has not read, the group reports a
//     loss. If single messages or one subject are deleted, only `seambus verify` notices it.
//   - After a power cut a stream may lack its latest messages. The group reports a loss, and starts
//     again at the oldest message.
package nats

import (
	"context"
	"fmt"
	"log/slog"
	"sync"

	"github.com/ThreeDotsLabs/watermill/message"
	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/delivery"
)

// natsTransport is a connection to NATS. [Settings.Open] returns it.
type natsTransport struct {
	settings Settings
	opened   context.Context // of Open, only for its values
	log      *slog.Logger
	changed  func(text string) // see transport.Needs; may be nil
	conn     *natsgo.Conn
	js       jetstream.JetStream
	engine   *delivery.Engine
	subjects sync.Map // for publishing: the []string of each topic
}

var _ interface {
	transport.Transport
	transport.Finder
	transport.Inspector
	transport.Lagger
	transport.Locator
	transport.Namer
	transport.Peeker
	transport.Pinger
	transport.Reporter
	transport.Retainer
} = (*natsTransport)(nil)

// Publisher returns a publisher. It sends different keys in parallel, and waits for the server's
// acknowledgement between two messages of one key.
func (t *natsTransport) Publisher() message.Publisher { return &publisher{t: t} }

// Subscriber returns a new member of a group. A new group begins with the oldest stored message,
// unless BeginWithNew was called.
func (t *natsTransport) Subscriber(cfg transport.SubscriberConfig) (transport.Subscriber, error) {
	return t.engine.Subscriber(cfg)
}

// Capabilities returns what the transport supports.
func (t *natsTransport) Capabilities() transport.Capabilities { return t.settings.Capabilities() }

// Locate returns the stream of a topic and the entry of a group.
func (t *natsTransport) Locate(topic, group string) string { return t.settings.Locate(topic, group) }

// Names returns the subjects of topics; see [transport.Namer].
func (t *natsTransport) Names() (topics, groups map[string]string) { return t.settings.Names() }

// Incidents returns stalls and losses; see [transport.Reporter].
func (t *natsTransport) Incidents() []transport.Incident { return t.engine.Incidents() }

// Ping returns nil if JetStream answers for this account.
func (t *natsTransport) Ping(ctx context.Context) error {
	if _, err := t.js.AccountInfo(ctx); err != nil {
		return fmt.Errorf("%w: %w", transport.ErrUnavailable, t.explain(err))
	}
	return nil
}

// Close ends all subscriptions and disconnects.
func (t *natsTransport) Close() error {
	t.engine.Close()
	t.conn.Close()
	return nil
}
