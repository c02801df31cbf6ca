package rpc

import (
	"context"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/internal/private"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/transport"
)

// The relay and the watchers batch their work under load, and stall while a killed replica still
// owns a lease or a partition. If the broker can be read without a consumer group, replies therefore
// also take a direct path: the responder publishes a copy after its commit, and each caller follows
// the topic. This path stores nothing. If it fails, the reply still arrives through the relay and
// the watcher.

const (
	// directTimeout limits how long a slow broker can keep the goroutine of a direct copy alive.
	directTimeout = time.Second

	firstFollowDelay = time.Second
	maxFollowDelay   = time.Minute
)

// directPath sends and receives the direct copies of one topic's replies.
type directPath struct {
	bus       *bus.Bus
	transport transport.Transport
	replies   *event.Topic
}

func (d directPath) broker() broker.Transport { return broker.Of(d.transport).For(d.replies.Name()) }

func (d directPath) available() bool { return d.broker().Can(broker.Stream) }

// publish sends a committed reply. It does not wait, because the handler still occupies a slot of
// the inbox's connection pool.
func (d directPath) publish(ctx context.Context, reply event.Event) {
	ctx = consume.WithTransaction(context.WithoutCancel(ctx), nil)
	go func() {
		ctx, cancel := context.WithTimeout(ctx, directTimeout)
		defer cancel()
		_ = d.bus.Publish(ctx, d.replies, reply) // the relay publishes it too, and reports failures
	}()
}

// followReplies completes calls with the replies on the broker until ctx is canceled.
func followReplies(ctx context.Context, b *bus.Bus, replies *event.Topic, calls *pendingCalls) {
	parts := private.Of(b).Parts(b, replies.Name(), "")
	d := directPath{b, parts.Transport, replies}
	for delay := firstFollowDelay; d.available(); delay = min(2*delay, maxFollowDelay) {
		began := time.Now()
		err := d.follow(ctx, calls)
		if ctx.Err() != nil {
			return
		}
		if time.Since(began) > maxFollowDelay {
			delay = firstFollowDelay
		}
		if delay == firstFollowDelay {
			parts.Logger.WarnContext(ctx, "cannot read replies directly, using the slower watcher", "topic", replies.Name(), "error", errtext.Clean(err))
		}
		if !clock.Sleep(ctx, delay) {
			return
		}
	}
}

func (d directPath) follow(ctx context.Context, calls *pendingCalls) error {
	next, stop, err := d.broker().Follow(ctx, d.replies.Name())
	if err != nil {
		return err
	}
	defer stop()
	keys := d.bus.Keys(d.replies)
	for ctx.Err() == nil {
		msgs, _, err := next(ctx)
		for _, msg := range msgs {
			if id := msg.Metadata[idHeader]; calls.contains(id) {
				if reply := d.decode(ctx, msg, keys); reply != nil {
					calls.complete(id, reply)
				}
			}
		}
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}

// decode returns nil if msg cannot be decoded. The watcher then delivers or reports it.
func (d directPath) decode(ctx context.Context, msg *message.Message, keys event.Keys) event.Event {
	defer func() { _ = recover() }() // codecs and validators are user code
	env, err := event.FromMessage(msg)
	if err == nil {
		env, err = env.Decrypt(ctx, keys)
	}
	if err != nil {
		return nil
	}
	reply, err := d.replies.Decode(env)
	if err != nil {
		return nil
	}
	return reply
}
