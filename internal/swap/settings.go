package swap

import (
	"github.com/seambus/seambus/internal/events/topicnames"
	"github.com/seambus/seambus/transport"
)

// TopicSettings returns the settings of t that name topics: its routes, and the names on each broker.
func TopicSettings(t transport.Transport) (all []topicnames.Setting) {
	add := func(name string, t transport.Transport) {
		if n, ok := t.(transport.Namer); ok {
			topics, _ := n.Names()
			all = append(all, topicnames.NewSetting("transport "+name, topics))
		}
	}
	r, routed := t.(*Router)
	if !routed {
		add(t.Capabilities().Name, t)
		return all
	}
	for _, name := range r.names() {
		add(name, r.transports[name])
	}
	return append(all, topicnames.NewSetting("topics", r.routes))
}
