package simulation

import (
	"context"
	"time"

	brokers "github.com/seambus/seambus/internal/broker"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/ops/status"
	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// Inspect tells no age. Its count is too high for every second number.
func (c opaque) Inspect(ctx context.Context, topic, group string) (transport.GroupState, error) {
	n, err := c.p.world.broker.Lag(ctx, topic, group)
	if n == 0 {
		return transport.GroupState{Members: -1}, err
	}
	return transport.GroupState{Lag: n + n%2, Oldest: -1, Members: -1}, err
}

// noteFailures is a middleware that notes the failed attempts of a reader or the saga.
func (w *world) noteFailures(group, topic string) message.HandlerMiddleware {
	return func(next message.HandlerFunc) message.HandlerFunc {
		return func(msg *message.Message) ([]*message.Message, error) {
			try := model.Try{Group: group, Topic: topic, Begin: w.now(), Result: model.Failed}
			out, err := next(msg)
			if err != nil {
				w.note(func(h *model.History) { h.OtherFailed = append(h.OtherFailed, try) })
			}
			return out, err
		}
	}
}

// readAges notes the ages that `seambus status` gives on an opaque broker, beside the real ones. Without
// virtual time, the clocks of database and test differ.
func (w *world) readAges() {
	if !w.plan.has("opaque-broker") || !w.virtual || !w.plan.certain() {
		return
	}
	begin, at := time.Now(), w.now()
	r := status.NewWatcher([]fleet.Service{{
		Name:     "all",
		Outboxes: []*fleet.Outbox{{Open: fleet.OutboxOf(w.operator).Open}},
		Inbox:    fleet.InboxOf(w.inbox),
		Broker:   fleet.Service{}.WithBroker(brokers.OfInspector(opaque{client{w.process(0)}})).Broker,
	}}).Look(w.quiet)

	// An event that still waits after the reading has waited during all of it.
	rows, err := w.operator.Rows(w.quiet, outbox.Filter{State: outbox.StatePublished, Limit: all})
	var inboxes model.State
	if !w.ok("list events", err) || !w.ok("read the inbox", w.observeInbox(&inboxes)) {
		return
	}
	has := map[model.Place]bool{}
	for _, record := range inboxes.Records {
		has[model.Place{Group: record.Group, ID: record.ID}] = true
	}
	waited := map[string]time.Duration{}
	for i := range rows {
		waited[rows[i].ID] = begin.Sub(rows[i].Published)
	}
	for _, g := range r.Groups {
		if g.Failing.Events > 0 {
			fact := model.Failure{At: w.now(), Group: g.Group, Topic: g.Topic, Events: g.Failing.Events}
			w.note(func(h *model.History) { h.Failures = append(h.Failures, fact) })
		}
		if w.topics[g.Topic] == nil || g.Group == w.plan.newcomer.Name { // a snapshot may contain its events
			continue
		}
		fact := model.Age{At: at, Group: g.Group, Topic: g.Topic, Told: g.Oldest}
		w.ok("peek", w.broker.Peek(w.quiet, g.Topic, g.Group, func(msg *message.Message) {
			if !has[model.Place{Group: g.Group, ID: msg.UUID}] {
				fact.Real = max(fact.Real, waited[msg.UUID])
			}
		}))
		w.note(func(h *model.History) { h.Ages = append(h.Ages, fact) })
	}
}
