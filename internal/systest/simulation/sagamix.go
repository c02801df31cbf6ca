package simulation

import (
	"context"
	"fmt"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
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
