package status

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

func (f *OutboxFacts) read(ctx context.Context, source *fleet.Outbox) error {
	op, err := source.Open(ctx)
	if err != nil {
		return err
	}
	if f.Status, err = op.StatusUpTo(ctx, inboxstore.MaxCause); err != nil {
		return err
	}
	if f.Recorded, f.Within, err = op.Rate(ctx); err != nil {
		return err
	}
	if f.Oldest > outboxLimit {
		if f.Refusals, err = outboxstore.Lent(op).Topics.Held(ctx); err != nil {
			return err
		}
	}
	f.SchedulesErr = f.readSchedules(ctx, op)
	topics, err := outboxstore.Lent(op).Topics.Latest(ctx)
	for _, t := range topics {
		f.Untimed = f.Untimed || t.Untimed
		if !slices.Contains(f.Topics, t.Name) {
			f.Topics = append(f.Topics, t.Name)
		}
	}
	return err
}

func (f *OutboxFacts) readSchedules(ctx context.Context, op *outbox.Operator) (err error) {
	if f.Schedules, err = op.Schedules(ctx); len(f.Schedules) == 0 {
		return err
	}
	tables := outboxstore.Lent(op)
	_, f.Prefix = tables.Tables()
	rows, err := tables.Schedules.All(ctx) // only they have the database's time
	f.Ahead = slices.DeleteFunc(rows, func(r outboxstore.Recurring) bool { return !r.Ahead(r.Now) })
	return err
}

func (f *Facts) readInbox(ctx context.Context, s *fleet.Service, servers *pings) error {
	f.Inbox, f.Parked, f.Failing, f.InboxReadOnly, f.InboxAsked = nil, nil, nil, false, time.Time{}
	if err := servers.silent(ctx, &s.Inbox.At); err != nil {
		return err
	}
	in, err := s.Inbox.Open(ctx)
	if err == nil {
		f.InboxAsked = time.Now()
		f.Inbox, err = in.Activities(ctx)
	}
	if err == nil {
		err = f.readParked(ctx, in)
	}
	if err == nil {
		err = f.readFailing(ctx, in)
	}
	f.InboxReadOnly = err == nil && dialect.IsReadOnly(ctx, in.DB(), dialect.Name(in.Dialect()))
	return err
}

// unpublishedRows limits the rows of one state that unpublished counts in an outbox.
const unpublishedRows = 10_000

// unpublished returns the state of a stopped group whose broker was in its service's process. Such a
// service marks a row as published only after its groups have finished it.
func unpublished(ctx context.Context, s *fleet.Service, topic string) transport.GroupState {
	state := transport.GroupState{Members: -1}
	for _, source := range s.Outboxes {
		op, err := source.Open(ctx)
		if err != nil {
			return unknownState
		}
		for _, waits := range []string{outbox.StatePending, outbox.StateHeld} {
			rows, err := op.Rows(ctx, outbox.Filter{Topic: topic, State: waits, Limit: unpublishedRows})
			if err != nil {
				return unknownState
			}
			state.Lag += int64(len(rows))
			for i := range rows {
				if !rows[i].Recorded.IsZero() {
					state.Oldest = max(state.Oldest, time.Since(rows[i].Recorded))
				}
			}
		}
	}
	return state
}

// askBroker asks about all groups of a service at once. f.Broker has the previous answers.
func (w *Watcher) askBroker(ctx context.Context, s *fleet.Service, f *Facts, all []Facts) BrokerFacts {
	b := BrokerFacts{Groups: make(map[transport.Subscription]GroupFacts)}
	if s.Broker == nil {
		return b
	}
	timeout := patience
	if len(w.services) > 1 && f.hasSilentDatabase() { // the broker may be in that database
		timeout = fleet.PingTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	listed, err := s.Broker.Groups(ctx)
	if b.Err = err; err != nil {
		return b
	}
	subs := f.subscriptions()
	for _, sub := range listed {
		subs[sub] = true
	}
	producers := sync.OnceValue(func() []producer {
		readable, _ := w.producers(ctx, all) // each of the others has the error in its own line
		return readable
	})
	var mu sync.Mutex
	var wg sync.WaitGroup
	for sub := range subs {
		if sub.Topic == "" || slices.Contains(f.Retired, sub) {
			continue
		}
		wg.Go(func() {
			g := GroupFacts{beforeChange: f.beforeChange(ctx, s, sub)}
			g.count(ctx, s, sub, f.Broker.Groups[sub])
			g.Missing, g.MissingErr = s.Broker.Transport().FindMissing(ctx, sub.Topic, sub.Group)
			g.Unprepared = g.Missing != "" && f.changes(sub.Topic) && (g.beforeChange || f.InboxErr == nil && f.activity(sub) == nil)
			g.Skipped = f.skippedStep(ctx, s, sub, producers)
			g.MovedTo = f.movedTo(ctx, s, sub, &g)
			mu.Lock()
			defer mu.Unlock()
			b.Groups[sub] = g
		})
	}
	wg.Wait()
	return b
}

// count asks the broker for the group's state. before is its previous answer.
func (g *GroupFacts) count(ctx context.Context, s *fleet.Service, sub transport.Subscription, before GroupFacts) {
	g.Asked = time.Now()
	switch each, err := s.Broker.InspectEach(ctx, sub); {
	case err != nil:
		g.GroupState, g.Err = unknownState, err
	case len(each) == 1:
		g.GroupState, g.Copies = each[0], noCopies
	default:
		g.GroupState, g.Copies = withoutCopies(each[0], each[1], g.beforeChange)
	}
	g.At = time.Now()
	g.follow(&before)
}

// opaque reports whether the service's broker keeps the messages of a topic, but does not show them.
func opaque(s *fleet.Service, topic string) bool {
	t := s.Broker.Transport().For(topic)
	return !t.Can(broker.Peek) && t.Capabilities().Durable
}

func brokerName(s *fleet.Service) string {
	if s.Broker == nil {
		return ""
	}
	return s.Broker.Name
}
