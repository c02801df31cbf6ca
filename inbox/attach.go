package inbox

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/ratelimit"
	"github.com/seambus/seambus/internal/nilcheck"
	store "github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/swap"
	"github.com/seambus/seambus/transport"
)

// Replay returns a subscriber that delivers parked events, such as redriven dead letters, instead
// of messages from a broker. Events with the same key are delivered sequentially, and different
// keys concurrently. It supports a single Subscribe call. Call it after the group has subscribed at
// the broker, because it signals to [Operator.Backfill] that the group will receive all further
// events.
//
// Its messages must go through this inbox's Middleware for the same group, which removes the parked
// event in the handler's transaction. After a nack, the event is redelivered after its delay, ahead
// of later events with the same key. A dead letter stays parked and, with [Inbox.Hold], stops the
// replay of its key.
//
// [Inbox.Run] records whether a standalone router uses Replay. If it does not, redrives, repairs
// and backfills for its group are rejected. Without Run, they only warn.
//
// In a standalone router, each handler of a topic needs a Replay for its own group, and a second
// handler that reads from it. That handler must not return messages; record them in an outbox
// instead.
//
//	replay, err := in.Replay(transport.SubscriberConfig{Group: "kitchen"})
//	router.AddMiddleware(in.Middleware("kitchen"))
//	router.AddConsumerHandler("serve", "orders", subscriber, serve)
//	router.AddConsumerHandler("serve-stored", "orders", replay, serve)
//	go in.Run(ctx)
func (in *Inbox) Replay(cfg transport.SubscriberConfig) (transport.Subscriber, error) {
	if in == nil {
		return nil, fmt.Errorf("inbox: replay: %w", nilcheck.ErrInbox)
	}
	return in.replays.New(cfg, nil)
}

// Attach connects a subscription of a bus to the inbox. It also returns the table in which the group
// follows changes of broker.
func (internals) Attach(in *Inbox, topic string, cfg transport.SubscriberConfig, t consume.Types) (consume.Attachment, *swap.Inbox, error) {
	reader := rand.Text()[:readerLength]
	r, err := in.replays.New(cfg, in.autoRedrive(cfg.Group, topic, reader, t))
	if err != nil {
		return consume.Attachment{}, nil, err
	}
	in.served.SetTypes(cfg.Group, topic, t)
	in.slots.expect(cfg.Group, topic)
	in.expect(cfg.Group)
	in.handlers.Add(cfg.Group) // so that no handler of a router takes over the group's ids as a renamed one
	share := func(ctx context.Context, limiter *ratelimit.Limiter) error {
		return in.shareRate(ctx, cfg.Group, limiter)
	}
	sub := store.Subscription{Group: cfg.Group, Topic: topic}
	routes := store.NewRoutes(in.db, in.store.Dialect)
	attachment := consume.Attachment{
		Inbox: &attached{in: in, group: cfg.Group, reader: reader}, Log: in.log,
		Replay: r, ShareRate: share, Database: in.probe, PoolAllows: in.poolAllows, Migrates: in.config.migrate,
		Waits: func(ctx context.Context) error { return in.awaited(ctx, sub) },
		Past: func(ctx context.Context) (consume.Past, error) {
			for { // a group must not start without the answer
				past, err := in.store.Subscriptions.EarlierRuns(ctx, sub)
				if !in.probe.WaitOut(ctx, err, nil) || ctx.Err() != nil {
					return past, err
				}
			}
		},
		HasHandled: func(ctx context.Context) (bool, error) {
			return routes.HasHandled(ctx, transport.Subscription{Topic: topic, Group: cfg.Group})
		},
		Move: func(ctx context.Context, kind, id string) error {
			return in.store.Subscriptions.SetBroker(ctx, sub, kind, id)
		},
		ID: func(ctx context.Context) (string, error) {
			for {
				id, err := dbschema.Of(in.store.Dialect).InstanceID(ctx, in.db, dialect.SetInbox, dialect.DefaultPrefix)
				if !in.probe.WaitOut(ctx, err, nil) || ctx.Err() != nil {
					return id, err
				}
			}
		},
		Begin: func(ctx context.Context, began time.Time) error {
			return in.store.Subscriptions.SetBeginning(ctx, sub, in.ownRetention(), t, began)
		},
	}
	return attachment, swap.NewInbox(routes), nil
}

// attached is the inbox of one subscription of a bus. It implements [consume.Inbox].
type attached struct {
	in     *Inbox
	group  string
	reader string // identifies this process in the marks of dead letters
}

func (a *attached) Handle(ctx context.Context, msgs []*message.Message, alone bool, fn consume.Call) error {
	return a.in.handle(ctx, a.in.eventsOf(store.Lane{Group: a.group}, msgs...), alone, fn)
}

func (a *attached) Delay(msg *message.Message, d time.Duration) (bool, error) {
	return a.in.delayMessage(msg, d, false)
}

func (a *attached) Letters(hold bool, hook consume.Hook) event.DeadLetters {
	return busLetters{a, hold, hook}
}

type busLetters struct {
	sub  *attached
	hold bool
	hook consume.Hook
}

func (l busLetters) Put(ctx context.Context, letter *event.DeadLetter) error {
	o := putOptions{holds: l.hold && letter.Key != ""}
	if mayRedriveAutomatically(ctx) {
		o.unreadableBy = l.sub.reader
	}
	if l.hook != nil {
		o.hook = &hookRun{fn: l.hook}
	}
	return l.sub.in.put(ctx, letter, o)
}

// poolAllows is [consume.Attachment.PoolAllows].
func (in *Inbox) poolAllows() int {
	switch {
	case !in.store.Shared(): // SQLite has one writer
		return 1
	case in.slots == nil:
		return in.store.Pool.Connections().Size()
	}
	in.slots.mu.Lock()
	defer in.slots.mu.Unlock()
	o := in.slots.occupancy()
	reserved := min(o.reserve-o.lent, o.busy+o.idle-1) // for the other subscriptions
	return dbpool.HandlerConns(in.slots.size, in.slots.conns.Kept()) - reserved
}

// shareRate is [consume.Attachment.ShareRate]. It logs when renewals begin to fail, and when they
// work again.
func (in *Inbox) shareRate(ctx context.Context, group string, limiter *ratelimit.Limiter) error {
	update := func(ctx context.Context, change func(string, time.Time) (string, error)) error {
		defer in.queue.enter(ctx)()
		return in.store.Subscriptions.UpdateShares(ctx, group, change)
	}
	var joined, failing bool
	return limiter.Share(ctx, update, func(err error) error {
		switch {
		case !joined && dialect.TroubleOf(err).HidesTable():
			return fmt.Errorf("inbox: grant SELECT, INSERT and UPDATE on seambus_rates: %w", err)
		case in.probe.WaitOut(ctx, err, nil):
			return nil
		case err != nil && !failing:
			in.log.Get().WarnContext(ctx, "share of the rate limit not renewed", "group", group, "error", err)
		case err == nil && failing:
			in.log.Get().InfoContext(ctx, "share of the rate limit renewed again", "group", group)
		}
		failing = err != nil
		joined = joined || !failing
		return nil
	})
}
