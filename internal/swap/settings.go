package swap

import (
	"github.com/seambus/seambus/internal/declared"
	"github.com/seambus/seambus/internal/parts"
	"github.com/seambus/seambus/transport"
)

// TopicSettings returns all settings of a bus or an outbox that name topics: the keys, the routes of
// t, and the names on each broker.
func TopicSettings(keys parts.TopicKeys, t transport.Transport) []declared.Setting {
	all := []declared.Setting{declared.NewSetting(declared.Encryption, keys)}
	add := func(name string, t transport.Transport) {
		if n, ok := t.(transport.Namer); ok {
			topics, _ := n.Names()
			all = append(all, declared.NewSetting("transport "+name, topics))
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
	return append(all, declared.NewSetting("topics", r.routes))
}
