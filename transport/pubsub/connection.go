package pubsub

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/nilcheck"
)

// connection is one subscriber of the Pub/Sub, subscribed to one topic.
type connection struct {
	subscriber message.Subscriber // nil if it must stay open
	filter     errorFilter
	messages   <-chan *message.Message
	ctx        context.Context // that of Subscribe
	cancel     context.CancelFunc
}

// connect returns when ctx ends, even if the Pub/Sub does not. The connection outlives ctx.
func (s *source) connect(ctx context.Context) (*connection, error) {
	c := &connection{filter: s.t.filter}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	result := make(chan error, 1)
	go func() { result <- c.filter.call("subscriber", func() error { return s.subscribe(c) }) }()
	select {
	case err := <-result:
		if err != nil {
			return nil, errors.Join(err, c.close())
		}
		return c, nil
	case <-ctx.Done():
		c.cancel()
		go func() { _ = errors.Join(<-result, c.close()) }() // the caller already has an error
		return nil, ctx.Err()
	}
}

func (s *source) subscribe(c *connection) error {
	cfg := &s.t.cfg
	sub, err := cfg.Subscriber(s.sub.Group, logger{source: s})
	if err != nil || nilcheck.IsNil(sub) {
		return cmp.Or(err, errors.New("Config.Subscriber returned neither a subscriber nor an error"))
	}
	if !reflect.ValueOf(sub).Comparable() || any(sub) != any(cfg.Publisher) {
		c.subscriber = sub
	}
	c.messages, err = sub.Subscribe(c.ctx, cfg.Topic(s.sub.Topic))
	return err
}

// close closes the subscriber before it cancels the context, because watermill-sql rolls its last
// acks back if the context ends first. Meanwhile it drops messages without an ack, because some
// subscribers cannot close while they wait for a reader.
func (c *connection) close() error {
	defer c.cancel()
	if c.subscriber == nil {
		return nil
	}
	defer time.AfterFunc(ackWithin, c.cancel).Stop()
	result := make(chan error, 1)
	go func() { result <- c.filter.call("subscriber", c.subscriber.Close) }()
	for messages := c.messages; ; {
		select {
		case err := <-result:
			return err
		case _, open := <-messages:
			if !open {
				messages = nil
			}
		}
	}
}
