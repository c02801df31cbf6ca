package swap

import (
	"github.com/seambus/seambus/internal/events/topickeys"
	"github.com/seambus/seambus/internal/events/topicnames"
	"github.com/seambus/seambus/transport"
)

// TopicSettings returns all settings of a bus or an outbox that name topics: the keys, the routes of
// t, and the names on each broker.
func TopicSettings(keys topickeys.TopicKeys, t transport.Transport) []topicnames.Setting {
	all := []topicnames.Setting{topicnames.NewSetting(topicnames.Encryption, keys)}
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
