package kafka

import (
	"context"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/partition"
	"github.com/seambus/seambus/transport"
)

// Gate lets a test cut all connections of a transport to its broker, as if the process had been
// killed.
type Gate struct {
	mu      sync.Mutex
	shut    bool
	refused int
	conns   []net.Conn
}

// WithGate makes the transport use g for its connections.
func WithGate(g *Gate) Option {
	return option(func(c *config) {
		c.dialer = func(d *net.Dialer) dialFunc {
			return func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := d.DialContext(ctx, network, address)
				g.mu.Lock()
				defer g.mu.Unlock()
				if err == nil && g.shut {
					_ = conn.Close()
					err = &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
					g.refused++
				}
				if err != nil {
					return nil, err
				}
				g.conns = append(g.conns, conn)
				return conn, nil
			}
		}
	})
}

// Shut cuts all connections and refuses new ones.
func (g *Gate) Shut() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.shut = true
	for _, c := range g.conns {
		_ = c.Close()
	}
}

// Refused returns the number of refused connections.
func (g *Gate) Refused() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.refused
}

// Open accepts new connections again.
func (g *Gate) Open() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.shut = false
}

// MemberID returns the id of this transport's member in the group, or an empty string without a
// member.
func (t *kafkaTransport) MemberID(group string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	m := t.members[group]
	if m == nil {
		return ""
	}
	id, _ := m.client.GroupMetadata()
	return id
}

// Expel makes the broker remove the transport's member from the group, as after a session timeout.
func (t *kafkaTransport) Expel(ctx context.Context, group string) error {
	return t.expel(ctx, group, t.MemberID(group))
}

func (t *kafkaTransport) find(group, topic string, number int32) *assignment {
	t.mu.Lock()
	m := t.members[group]
	t.mu.Unlock()
	if m == nil {
		return nil
	}
	return m.assignment(topic, number)
}

// Paused reports whether the partition is paused.
func (t *kafkaTransport) Paused(group, topic string, number int32) bool {
	a := t.find(group, topic, number)
	if a == nil {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.paused
}

// Held returns the number of unfinished messages of the partition in memory.
func (t *kafkaTransport) Held(group, topic string, number int32) int {
	a := t.find(group, topic, number)
	if a == nil {
		return 0
	}
	return int(a.held.Load())
}

// Revoke takes the partitions of a topic from the transport, as a rebalance does.
func (t *kafkaTransport) Revoke(group, topic string) {
	t.mu.Lock()
	m := t.members[group]
	t.mu.Unlock()
	m.client.PurgeTopicsFromConsuming(topic)
}

// KeyOn returns a key that belongs to partition p of n and is not in the list not.
func KeyOn(p, n int, not ...string) string {
	for i := 'a'; ; i++ {
		if key := string(i); partition.Of(key, n) == p && !slices.Contains(not, key) {
			return key
		}
	}
}

// Generation returns the generation of the group that its member knows. It grows with each
// rebalance.
func (t *kafkaTransport) Generation(group string) int32 {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, generation := t.members[group].client.GroupMetadata()
	return generation
}

// Classify converts an error of the client into one of package transport.
var Classify = classify

// SendWithoutTimer sends msgs as Publish does if its timer is late.
func (t *kafkaTransport) SendWithoutTimer(topic string, msgs ...*message.Message) []transport.Failure {
	c := newCall(t, topic, msgs)
	c.send(c.all(), false)
	return c.failures()
}

// WithWatchInterval sets how often topics and partitions are checked.
func WithWatchInterval(d time.Duration) Option {
	return option(func(c *config) { c.watchInterval = d })
}

// WithHeartbeat sets how often a member sends a heartbeat. Zero restores the default.
func WithHeartbeat(d time.Duration) Option { return option(func(c *config) { c.heartbeat = d }) }

// SetStallLimit sets the time after which calls count as stalled.
func (t *kafkaTransport) SetStallLimit(d time.Duration) { t.board.SetLimit(d) }

// Draining returns how many partitions drain.
func (t *kafkaTransport) Draining() (n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, m := range t.members {
		n += len(m.draining())
	}
	return n
}

// WithRenewal sets how often the offset of a quiet partition is committed again.
func WithRenewal(d time.Duration) Option { return option(func(c *config) { c.renewEvery = d }) }

// Started returns the number of the member's partitions of a topic whose commits it has read.
func (t *kafkaTransport) Started(group, topic string) int {
	t.mu.Lock()
	st := t.members[group].subscribed(topic)
	t.mu.Unlock()
	return len(slices.DeleteFunc(st.assignments(), (*assignment).starting))
}

const DefaultMaxWaiting = defaultMaxWaiting

var (
	WithLogger         = withLogger
	WithRequiredTopics = withRequiredTopics
)

type Transport = kafkaTransport

// WatchTopics checks the topics now, as at each watch interval.
func (t *kafkaTransport) WatchTopics(ctx context.Context) { t.watchTopics(ctx) }
