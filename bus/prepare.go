package bus

import (
	"context"

	"github.com/seambus/seambus/internal/broker"
)

// topicGroups creates all groups that a bus has on one topic before the first of them subscribes.
// Otherwise that one could release the events that wait in a producer's outbox, and the others would
// miss them. See [transport.Preparer].
type topicGroups struct {
	transport broker.Transport
	topic     string
	groups    []string
	lock      chan struct{} // late subscriptions open concurrently
	prepared  bool
}

// shareTopics gives the members that subscribe to the same topic one topicGroups.
func (b *execution) shareTopics(members []*member) {
	byTopic := make(map[string]*topicGroups)
	for _, m := range members {
		if m.main != nil {
			continue
		}
		topic := m.Topic.Name()
		if byTopic[topic] == nil {
			byTopic[topic] = &topicGroups{transport: b.transport, topic: topic, lock: make(chan struct{}, 1)}
		}
		m.peers = byTopic[topic]
		m.peers.groups = append(m.peers.groups, m.Group)
	}
}

// prepare calls the transport until it has succeeded once. g may be nil.
func (g *topicGroups) prepare(ctx context.Context) error {
	if g == nil || len(g.groups) < 2 {
		return nil
	}
	select {
	case g.lock <- struct{}{}:
		defer func() { <-g.lock }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if g.prepared {
		return nil
	}
	err := g.transport.Prepare(ctx, g.topic, g.groups)
	g.prepared = err == nil
	return err
}
