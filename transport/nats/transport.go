// Package nats is the transport for NATS JetStream. It uses only the public API of Seambus.
//
// A topic is a stream with one subject per partition, and keys are partitioned as on Kafka. The
// transport does not use JetStream's acknowledgments, because they can reorder messages with the
// same key when a group has several members. Instead, each group has an entry in a key-value bucket
// that records its members and each partition's owner and position.
//
// # Wire format
//
// Metadata is stored in headers. Entries that NATS would modify or interpret are URL-encoded in the
// Seambus-Escaped header. CloudEvents attributes are read with both the ce_ prefix and the ce-
// prefix of the CloudEvents NATS binding. They are written with ce_, unless cloudevents_prefix
// selects the binding.
//
// # Server requirements
//
// A stream needs file storage, the limits retention policy, and one subject per partition, such as
// seambus.orders.0 to seambus.orders.15. A dot in the prefix or the topic name is replaced by = in
// stream and subject names. The seambus_groups bucket must not have a TTL. Plan for these account
// limits:
//
//   - max_consumers: each stream needs (2 × partitions × groups) + 1. The factor is 2 because a
//     killed process's consumers still count for a minute, and the extra one is for `seambus
//     status` and `seambus verify`. Each running `seambus tail` needs one more.
//   - max_streams: one per topic, plus one each for the seambus_groups and seambus_overflow
//     buckets.
//   - Storage for all messages within the retention period, and some memory for the overflow
//     bucket.
//   - If the account has max_bytes_required, create the streams and both buckets yourself.
//
// On a leaf node, a message larger than the hub's max_payload closes the hub connection for all of
// the node's clients.
//
// # Full storage
//
// While the server's storage is full, positions are kept in the in-memory bucket seambus_overflow.
// A service with the create setting creates it on demand; otherwise, create it in advance:
//
//	nats kv add seambus_overflow --storage memory --replicas 3
//
// When the positions move back to disk, two members can briefly own the same partition. This can
// cause duplicates but no loss, as can restarting the server while it is full.
//
// # Limits
//
//   - A stream has at most 64 partitions, and a message at most 64 KiB of headers.
//   - If retention or a purge removes messages that a group has not read, the group reports a loss.
//     Only `seambus verify` detects the deletion of individual messages or of one subject.
//   - A power failure can lose a stream's latest messages. The group then reports a loss and
//     restarts at the oldest message.
//
// # Implementation
//
// Members update their group's entry (group.go, entry.go) with compare-and-set (member.go). A
// member that keeps losing the race posts its change for the others to write (note.go, turn.go).
// Members also detect a stream that has lost its latest messages (rewind.go). A partition's owner
// reads from the stored position (cursor.go, consumer.go) and tracks finished messages (lease.go,
// idle.go). Lag, waiting messages (inspect.go, scan.go) and new messages (follow.go) are read
// without joining the group. Requests are retried while the cluster is missing a node or a leader
// (ask.go). binding.go translates CloudEvents headers.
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
