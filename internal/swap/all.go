package swap

import (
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
