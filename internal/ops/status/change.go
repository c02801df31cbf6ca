package status

import (
	"context"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/swap"
	"github.com/seambus/seambus/transport"
)

// During a change of broker the given file may be a step ahead of the group's processes, or behind them.
// So a group is judged on the brokers that it reads. Messages on the other broker may be copies of events
// that it has handled, and only outboxes and inbox can tell.

// Copies says whether the state of a group leaves out the messages on one broker of a change.
type Copies int

const (
	noCopies    Copies = iota
	maybeUnread        // the group is not known to read that broker
	unreadOnOld
	unreadOnNew
)

// withoutCopies returns the state of a group on the brokers of a change that it reads.
func withoutCopies(onOld, onNew transport.GroupState, beforeChange bool) (_ transport.GroupState, copies Copies) {
	if beforeChange && onNew.Members < 0 {
		onNew.Members = 0
	}
	leaveOut := func(on *transport.GroupState, unread Copies) {
		switch {
		case on.Lag > 0 && on.Members == 0:
			copies = unread
		case on.Lag != 0:
			copies = max(copies, maybeUnread)
		}
		on.Lag, on.Oldest, on.InTransaction = 0, 0, 0
	}
	reads := func(one, other transport.GroupState) bool { return one.Members > 0 || other.Members == 0 }
	// If the old broker cannot count, the messages of the new one wait for `seambus swap status --record`.
	awaitsRecord := onOld.Lag < 0 && onOld.Members != 0
	if !reads(onOld, onNew) {
		leaveOut(&onOld, unreadOnOld)
	}
	if !reads(onNew, onOld) || awaitsRecord {
		leaveOut(&onNew, unreadOnNew)
	}
	return broker.Larger(onOld, onNew), copies
}

// copiesSince returns when an outbox began its change of broker, if the search is only about the messages that
// were left out. Earlier events have no copies, and a middleware may have dropped them without a note.
func (s *search) copiesSince(ctx context.Context, p producer) (time.Time, error) {
	if s.broker.Copies == noCopies || s.broker.Oldest < 0 {
		return time.Time{}, nil
	}
	plans, err := p.Plans(ctx)
	if dialect.TroubleOf(err).HidesTable() { // only a relay needs the right to read the plans
		return time.Time{}, nil
	}
	return time.UnixMicro(plans[s.inbox.Topic].Change.Began), err
}

// judgeCopies warns of messages that no process reads. They may come from a producer that is not given.
func (g *Group) judgeCopies(copies Copies) {
	if which := map[Copies]string{unreadOnOld: "old", unreadOnNew: "new"}[copies]; which != "" && g.Members != 0 && g.owned() {
		g.note(Warning, "leftover", "Messages are waiting on the group's "+which+" broker, which it does not read. During a broker migration these are duplicates. Run seambus swap status for the next step.")
	}
}

// inChangeOf reports whether the files of both lines have the same change of broker. Then the owner's line
// covers both brokers, and only its inbox can tell which messages are copies.
func (g *Group) inChangeOf(owner *Group) bool {
	here, there := g.seenBy, owner.seenBy
	return owner.owned() && here.changes(g.Topic) && there.changes(g.Topic) && slices.Equal(here.Transports(g.Topic), there.Transports(g.Topic))
}

// changes reports whether the service's file has a change of broker for the topic.
func (f *Facts) changes(topic string) bool {
	return f.Transports != nil && len(f.Transports(topic)) > 1
}

// beforeChange reports whether the service's file has a change of broker, and its inbox shows that the group
// has not entered it. It returns false after an error.
func (f *Facts) beforeChange(ctx context.Context, s *fleet.Service, sub transport.Subscription) bool {
	if !f.changes(sub.Topic) || f.InboxErr != nil {
		return false
	}
	if f.activity(sub) == nil {
		return f.HasInbox && slices.Contains(f.Declared, sub)
	}
	stored, err := progressOf(ctx, s, sub)
	names := f.Transports(sub.Topic)
	route := broker.Route{From: names[0], Transport: names[1]}
	return err == nil && !route.HasUsed(route.Transport, stored.Route, "")
}

// movedTo returns the transport to which a running group has moved, if the service's file lacks it. It
// runs no statement if the file's broker shows that all is well.
func (f *Facts) movedTo(ctx context.Context, s *fleet.Service, sub transport.Subscription, g *GroupFacts) string {
	a := f.activity(sub)
	renews := a != nil && a.Reported != nil && a.Reported.Members > 0
	deserted := g.Members == 0 || g.Members < 0 && (g.Lag != 0 || g.Missing != "" || !renews)
	runs := len(f.Failing[sub].Members) > len(f.Failing[sub].Silent)
	if f.Transports == nil || !deserted || !runs {
		return ""
	}
	stored, err := progressOf(ctx, s, sub)
	if err != nil || !stored.Left || slices.Contains(f.Transports(sub.Topic), stored.Transport) {
		return ""
	}
	return stored.Transport
}

// skippedStep says why the file's broker may lack events of a group, or returns nil.
func (f *Facts) skippedStep(ctx context.Context, s *fleet.Service, sub transport.Subscription, producers func() []producer) error {
	if f.Transports == nil || f.activity(sub) == nil {
		return nil
	}
	route := s.Route(sub.Topic)
	if route.From != "" || route.Force || swap.Kind(s.Broker.Transport(), sub.Topic) == "" {
		return nil
	}
	stored, err := progressOf(ctx, s, sub)
	switch {
	case dialect.TroubleOf(err).HidesTable(): // only named transports need the right to this table
		return nil
	case err != nil || stored.Transport == "":
		return err
	}
	if route.Transport == stored.From && !stored.Dropped { // only an event would have told the group
		if stored.Dropped, err = hasMoved(ctx, producers(), sub.Topic, stored.Transport); err != nil {
			return err
		}
	}
	return stored.Lacks(route.Transport)
}

// hasMoved reports whether an outbox has published a topic, and now does so only to this transport. An outbox
// also has plans for the topics that its service only consumes.
func hasMoved(ctx context.Context, producers []producer, topic, to string) (bool, error) {
	for _, p := range producers {
		plans, err := p.Plans(ctx)
		moved := plans[topic].Route == broker.Route{Transport: to}
		if moved && !plans[topic].Change.Follows {
			moved, err = p.Has(ctx, topic)
		}
		if moved || err != nil && !dialect.TroubleOf(err).HidesTable() { // only a relay needs the right to read the plans
			return moved, err
		}
	}
	return false, nil
}

func progressOf(ctx context.Context, s *fleet.Service, sub transport.Subscription) (*swap.Progress, error) {
	in, err := s.Inbox.Open(ctx)
	if err != nil {
		return nil, err
	}
	kind, err := dialect.For(in.DB())
	if err != nil {
		return nil, err
	}
	return swap.NewInbox(inboxstore.NewRoutes(in.DB(), kind)).Stored(ctx, sub)
}
