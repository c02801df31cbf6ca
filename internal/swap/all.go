package swap

import "github.com/seambus/seambus/transport"

// All returns the transports behind t: those that carry a topic, and the others.
func All(t transport.Transport, topic string) (used, others []transport.Transport) {
	r, ok := t.(*Router)
	if !ok {
		return []transport.Transport{t}, nil
	}
	for _, name := range r.names() {
		if r.Route(topic).Uses(name) {
			used = append(used, r.transports[name])
		} else {
			others = append(others, r.transports[name])
		}
	}
	return used, others
}
