package relay

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/transport"
)

// directQueues remembers, for a [broker.DirectSender], the queues to which each topic was sent. It costs one
// read per topic and run, and a write if the queues change. A relay without privileges on the table of
// routes works without it.
type directQueues struct {
	stored sync.Map // the queue in the database, by topic
}

// restoreDirectQueue passes the stored queue to the transport before the first Publish call of a topic.
func (c *caller) restoreDirectQueue(ctx context.Context, topic string) error {
	sender, replaced := broker.Of(c.transport).DirectSender(topic)
	if _, known := c.direct.stored.Load(topic); sender == nil || known {
		return nil
	}
	queue, err := c.store.Leases.DirectQueue(ctx, topic)
	if err != nil && !dialect.TroubleOf(err).HidesTable() {
		return fmt.Errorf("%w: read the topic's earlier queue from seambus_outbox_routes: %w", transport.ErrTopicUnavailable, err)
	}
	if queue != "" && !replaced {
		sender.AwaitQueue(topic, queue)
	}
	c.direct.stored.LoadOrStore(topic, queue)
	return nil
}

// storeDirectQueue stores where the accepted rows of a batch went. After an error the next batch tries again.
func (c *caller) storeDirectQueue(ctx context.Context, topic string, sent []*item) {
	stored, known := c.direct.stored.Load(topic)
	sender, _ := broker.Of(c.transport).DirectSender(topic)
	if !known || sender == nil || !slices.ContainsFunc(sent, func(it *item) bool { return it.err == nil }) {
		return
	}
	queue := sender.DirectQueue(topic)
	if queue == stored || !c.direct.stored.CompareAndSwap(topic, stored, queue) {
		return
	}
	if err := c.store.Leases.SetDirectQueue(ctx, topic, queue); err != nil && !dialect.TroubleOf(err).HidesTable() {
		c.direct.stored.Store(topic, stored)
		c.logger.Get().WarnContext(ctx, "queue of the topic not stored", "topic", topic, "error", errtext.Clean(err))
	}
}
