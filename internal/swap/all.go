package swap

import (
	"fmt"
	"slices"

	"github.com/seambus/seambus/internal/latestart"
	"github.com/seambus/seambus/transport"
)

// All returns the transports behind t: those that carry a topic, and the others.
func All(t transport.Transport, topic string) (used, others []transport.Transport) {
	r, ok := t.(*Router)
	if !ok {
		return []transport.Transport{latestart.Real(t)}, nil
	}
	for _, name := range r.names() {
		if r.Route(topic).Uses(name) {
			used = append(used, latestart.Real(r.transports[name]))
		} else {
			others = append(others, latestart.Real(r.transports[name]))
		}
	}
	return used, others
}

// StandIns returns the stand-ins behind t whose transports are not open yet, by name.
func StandIns(t transport.Transport) map[string]*latestart.Transport {
	all := map[string]transport.Transport{t.Capabilities().Name: t}
	if r, ok := t.(*Router); ok {
		all = r.transports
	}
	found := make(map[string]*latestart.Transport)
	for name, one := range all {
		if s, ok := latestart.Real(one).(*latestart.Transport); ok {
			found[name] = s
		}
	}
	return found
}

// Unopened says why a transport of the topic is not open yet, or returns nil.
func Unopened(t transport.Transport, topic string) error {
	r, routed := t.(*Router)
	for name, standIn := range StandIns(t) {
		switch err := standIn.Err(); {
		case err == nil:
		case !routed:
			return err
		case r.Route(topic).Uses(name):
			return fmt.Errorf("transport %s: %w", name, err)
		}
	}
	return nil
}

// MayBeLate reports whether a transport of the topic may be away while the process and its databases work.
func MayBeLate(t transport.Transport, topic string) bool {
	used := []transport.Transport{t}
	if r, ok := t.(*Router); ok {
		used = nil
		for _, name := range r.Route(topic).Names() {
			used = append(used, r.transports[name])
		}
	}
	return slices.ContainsFunc(used, func(t transport.Transport) bool {
		_, standsIn := t.(*latestart.Transport) // also for a log in another database
		return standsIn || latestart.Applies(t.Capabilities())
	})
}

// BrokerNames returns a function that names the transport of a topic. During a change that is the new one.
func BrokerNames(t transport.Transport) func(topic string) string {
	if r, ok := t.(*Router); ok {
		return func(topic string) string { return r.transports[r.Route(topic).Transport].Capabilities().Name }
	}
	name := t.Capabilities().Name
	return func(string) string { return name }
}
