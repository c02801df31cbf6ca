package swap

import (
	"github.com/seambus/seambus/internal/standin"
	"github.com/seambus/seambus/transport"
)

// All returns the transports behind t: those that carry a topic, and the others.
func All(t transport.Transport, topic string) (used, others []transport.Transport) {
	r, ok := t.(*Router)
	if !ok {
		return []transport.Transport{standin.Real(t)}, nil
	}
	for _, name := range r.names() {
		if r.Route(topic).Uses(name) {
			used = append(used, standin.Real(r.transports[name]))
		} else {
			others = append(others, standin.Real(r.transports[name]))
		}
	}
	return used, others
}

// StandIns returns the stand-ins behind t whose transports are not open yet, by name.
func StandIns(t transport.Transport) map[string]*standin.Transport {
	all := map[string]transport.Transport{t.Capabilities().Name: t}
	if r, ok := t.(*Router); ok {
		all = r.transports
	}
	found := make(map[string]*standin.Transport)
	for name, one := range all {
		if s, ok := standin.Real(one).(*standin.Transport); ok {
			found[name] = s
		}
	}
	return found
}
