package main

import (
	"context"
	"errors"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/systest/released/write/notes"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/route"
	"github.com/seambus/seambus/transport/sqllog"
)

// nextPrefix is the prefix of the tables of the new broker.
const nextPrefix = "next_"

// fillSwap writes a topic that moves from the log "old" to the log "new". Events 1 and 2 are only
// on the old one, 3 and 4 are on both, and 5 is pending in the outbox. Group mail has handled
// 1 to 3, and its gate is open. Group billing has handled 1, and its gate is closed.
var fillSwap = withService((*service).useOldBroker, (*service).useBothBrokers)

func (s *service) useOldBroker(ctx context.Context) error {
	if err := s.publish(ctx, notes.Plain, note("a", 1)); err != nil {
		return err
	}
	for _, group := range []string{"billing", "mail"} {
		b, err := bus.New(s.log, bus.WithInbox(s.in))
		if err != nil {
			return err
		}
		handleNotes(b, notes.Plain, group)
		if err := s.consume(ctx, b, group, notes.Plain); err != nil {
			return err
		}
	}
	return s.publish(ctx, notes.Plain, note("a", 2))
}

func (s *service) useBothBrokers(ctx context.Context) (err error) {
	next, err := newLog(ctx, s.db, sqllog.WithTablePrefix(nextPrefix))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, next.Close()) }()
	both, err := moving(s.log, next)
	if err != nil {
		return err
	}
	behind, err := moving(stuck{s.log}, next)
	if err != nil {
		return err
	}
	if s.box, err = newOutbox(s.db, both); err != nil {
		return err
	}
	return errors.Join(
		s.publish(ctx, notes.Plain, note("a", 3)),
		s.runUntil(ctx, both, "mail", `seambus_routes r JOIN seambus_inbox i ON i.grp = r.grp
			WHERE r.grp = 'mail' AND progress LIKE '%"passed"%' AND event_id = 'a-3'`),
		s.runUntil(ctx, behind, "billing", `seambus_routes WHERE grp = 'billing' AND progress LIKE '%"closed"%'`),
		s.publish(ctx, notes.Plain, note("a", 4)),
		s.record(ctx, notes.Plain, note("a", 5)))
}

// fillSwapped continues [fillSwap]. The relay has dropped the old log, and group mail has read
// event 5 on the new one, and so has stored the end of the change. The audit says that group billing
// has skipped a copy of the event old-1.
var fillSwapped = withService((*service).useOldBroker, (*service).useBothBrokers, (*service).useNewBroker,
	(*service).skipCopy)

func (s *service) useNewBroker(ctx context.Context) (err error) {
	next, err := newLog(ctx, s.db, sqllog.WithTablePrefix(nextPrefix))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, next.Close()) }()
	moved, err := route.New(map[string]transport.Transport{"old": s.log, "new": next}, "old",
		map[string]route.Topic{"plain": {Transport: "new"}})
	if err != nil {
		return err
	}
	if s.box, err = newOutbox(s.db, moved); err != nil {
		return err
	}
	return errors.Join(
		s.publish(ctx, notes.Plain),
		s.runUntil(ctx, moved, "mail", `seambus_routes r JOIN seambus_inbox i ON i.grp = r.grp
			WHERE r.grp = 'mail' AND progress LIKE '%"ended"%' AND event_id = 'a-5'`))
}

// skipCopy calls the store itself, because a group skips only copies that are nearly as old as its
// retention.
func (s *service) skipCopy(ctx context.Context) error {
	d, err := dialect.For(s.db)
	if err != nil {
		return err
	}
	env, err := notes.Plain.Encode(ctx, note("old", 1))
	if err != nil {
		return err
	}
	env.Source = "plain"
	billing := transport.Subscription{Topic: "plain", Group: "billing"}
	return inboxstore.NewRoutes(s.db, d).NoteSkipped(ctx, billing, env.Message(), "a copy was skipped in a change of broker")
}

func moving(old, next transport.Transport) (transport.Transport, error) {
	return route.New(map[string]transport.Transport{"old": old, "new": next}, "old",
		map[string]route.Topic{"plain": {Transport: "new", From: "old"}})
}

// runUntil runs a group until the database has the rows.
func (s *service) runUntil(ctx context.Context, t transport.Transport, group, rows string) error {
	b, err := bus.New(t, bus.WithInbox(s.in))
	if err != nil {
		return err
	}
	handleNotes(b, notes.Plain, group)
	return during(ctx, b.Run, func() (bool, error) { return s.has(ctx, rows) })
}

// stuck is a broker that keeps a group's messages, but delivers none.
type stuck struct{ *sqllog.Transport }

func (s stuck) Subscriber(cfg transport.SubscriberConfig) (transport.Subscriber, error) {
	sub, err := s.Transport.Subscriber(cfg)
	return elsewhere{sub}, err
}

type elsewhere struct{ transport.Subscriber }

func (e elsewhere) Subscribe(ctx context.Context, _ string) (<-chan *message.Message, error) {
	return e.Subscriber.Subscribe(ctx, "nothing")
}
