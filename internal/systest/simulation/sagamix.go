package simulation

import (
	"context"
	"fmt"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/testkit/await"
)

// This file combines the saga with the other features: its topics are encrypted, moved, compared and
// erased like the others.

const (
	sagaPrefix = "saga_"    // of the tables of the saga's outbox
	follower   = "shipping" // the group that reads the saga's follow-up events
)

// sagaTopicNames returns the topics that the saga reads or writes.
func (p *Plan) sagaTopicNames() (names []string) {
	if !p.has("sagas") {
		return nil
	}
	for _, t := range sagaTopics {
		names = append(names, t.Name())
	}
	return append(names, sagaFollowUps.Name(), sagaName+"-deadlines")
}

// outboxPrefixes returns the prefix of each outbox.
func (p *Plan) outboxPrefixes() []string {
	if p.has("sagas") {
		return []string{"seambus_", sagaPrefix}
	}
	return []string{"seambus_"}
}

// consumedSagaTopics returns sagaTopics as a consumer has them.
func (w *world) consumedSagaTopics() (topics []*event.Topic) {
	for _, t := range sagaTopics {
		topics = append(topics, w.withKeys(t, true))
	}
	return topics
}

// joinSaga adds a reader of the follow-up events to a process of the saga, and its groups to the brokers.
func (w *world) joinSaga(p *process) {
	bus.Subscribe(p.bus, w.withKeys(sagaFollowUps, false), follower, bus.On(func(context.Context, sagaEvent) error { return nil }))
	for _, s := range p.bus.Describe().Subscriptions {
		w.addGroup(s.Topic, s.Group)
	}
}

// deploySagas restarts a process of the saga with the current route. Member -1 stands for all.
func (w *world) deploySagas(member int) {
	if !w.plan.has("sagas") {
		return
	}
	for i, p := range w.sagas.members {
		if member < 0 || member == i {
			p.cancel()
			_ = p.bus.Shutdown(w.ctx) // only waits, because the process may have crashed
			p.dead.Store(true)
		}
	}
	w.restartSagas()
}

// forgetInstance begins the facts of an erased instance again, because later events belong to a new one.
func (w *world) forgetInstance(n int) {
	id := sagaEvent{Instance: n}.PartitionKey()
	w.sagas.facts[n].Events = nil
	await.Until(func() bool {
		w.erasedFollowUps[id] = w.count(fmt.Sprintf(`%soutbox WHERE topic = '%s' AND partition_key = '%s'`, sagaPrefix, sagaFollowUps.Name(), id))
		return w.erasedFollowUps[id] >= 0
	})
}

// CancellationOnTheNewBroker returns a plan for SQLite in which a saga goes back after its relay has dropped the
// old broker. The event that cancels a deadline stays on the new one, because its topic has not passed the change.
// A later event is parked, and can run the deadline.
func CancellationOnTheNewBroker() *Plan {
	settled := wait{5 * time.Second}
	startEvent := sagaStep{Events: map[int]sagaEvent{0: {}}}
	withDeadline := sagaStep{Events: map[int]sagaEvent{0: {Delay: time.Second}}}
	cancellation := sagaStep{Events: map[int]sagaEvent{2: {SagaEvent: model.SagaEvent{Cancels: true}}}}
	return arranged(single, []string{"sagas", "swap"}, settled,
		deployment{-1, onBoth}, settled, startEvent, settled,
		deployment{-1, onSecond}, settled, withDeadline, cancellation, settled, startEvent, settled,
		deployment{-1, onFirst}, wait{time.Minute})
}
