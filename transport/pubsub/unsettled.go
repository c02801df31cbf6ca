package pubsub

import (
	"maps"
	"slices"
	"sync"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/unread"
)

// unsettled implements [transport.OnSettled] for a Pub/Sub in this process. A nil *unsettled does
// nothing.
type unsettled struct {
	unread unread.Topics

	mu       sync.Mutex
	groups   map[string]map[string]bool // by topic
	messages map[identity][]*awaited
}

type identity struct{ topic, source, uuid string }

func identify(topic string, msg *message.Message) identity {
	return identity{topic, msg.Metadata[header.Source], msg.UUID}
}

// awaited is a published message, and the groups that have not acknowledged it.
type awaited struct {
	id      identity
	groups  map[string]bool
	settled func()
}

func newUnsettled(topics unread.Topics) *unsettled {
	return &unsettled{unread: topics, groups: make(map[string]map[string]bool), messages: make(map[identity][]*awaited)}
}

// join notes a group. It is still awaited after its subscriptions have ended, because the Pub/Sub
// then drops its messages, and so the outbox must keep their rows.
func (u *unsettled) join(topic, group string) {
	if u == nil {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.groups[topic] == nil {
		u.groups[topic] = make(map[string]bool)
	}
	u.groups[topic][group] = true
}

var errNoGroup = unread.Error("no group reads the topic: handle it in this process")

// check returns an error for a message that its publisher would keep, if no group would get it.
func (u *unsettled) check(topic string, msg *message.Message) error {
	if u == nil || u.unread.Has(topic) || transport.Settled(msg.Context()) == nil {
		return nil
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.groups[topic]) == 0 {
		return errNoGroup
	}
	return nil
}

// expect notes messages before they are published. The caller must pass the result to done.
func (u *unsettled) expect(topic string, msgs []*message.Message) (done func(error)) {
	if u == nil {
		return func(error) {}
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	var all []*awaited
	for _, msg := range msgs {
		if settled := transport.Settled(msg.Context()); settled != nil {
			a := &awaited{identify(topic, msg), maps.Clone(u.groups[topic]), settled}
			u.messages[a.id], all = append(u.messages[a.id], a), append(all, a)
		}
	}
	noGroups := len(u.groups[topic]) == 0
	return func(err error) {
		u.mu.Lock()
		defer u.mu.Unlock()
		for _, a := range all {
			switch {
			case err != nil:
				u.forget(a)
			case noGroups:
				u.forget(a)
				a.settled()
			}
		}
	}
}

func (u *unsettled) acked(topic, group string, msg *message.Message) {
	if u == nil {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, a := range slices.Clone(u.messages[identify(topic, msg)]) {
		if !a.groups[group] {
			continue
		}
		if delete(a.groups, group); len(a.groups) == 0 {
			u.forget(a)
			a.settled()
		}
	}
}

func (u *unsettled) forget(a *awaited) {
	u.messages[a.id] = slices.DeleteFunc(u.messages[a.id], func(other *awaited) bool { return other == a })
	if len(u.messages[a.id]) == 0 {
		delete(u.messages, a.id)
	}
}
