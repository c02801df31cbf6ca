// Package route lets one bus use several brokers, with a choice for each topic, and moves a topic to
// another broker while everything runs. Package config uses it for the keys transports and topics.
// docs/operations/change-broker.md has the steps.
package route

import (
	"fmt"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/swap"
	"github.com/seambus/seambus/transport"
)

// Topic chooses the transport of a topic.
type Topic struct {
	// Transport is the name of the topic's transport.
	Transport string `config:"transport,required" doc:"Name of the topic's transport."`
	// From is the name of the transport that the topic is leaving. Producers then publish to both, and
	// groups read both. Each group needs an inbox.
	From string `config:"from" doc:"Name of the transport that the topic is leaving. Producers then publish to both, and groups read both."`
	// Force uses Transport even if events may be left on the topic's previous transport.
	Force bool `config:"force" doc:"Use the transport even if events may be left on the topic's previous one. Groups then miss these events."`
}

// New returns a transport that passes each topic on to one of the named transports. A topic that is
// not in topics uses the one named fallback. Its Close closes all of them.
//
// Give the result to bus.New and outbox.New without a wrapper: they then apply the limits of each
// topic's own transport, and check the steps of a change. Outboxes and inboxes store the names, so a
// broker must keep its name, and have the same one in all services.
func New(transports map[string]transport.Transport, fallback string, topics map[string]Topic) (transport.Transport, error) {
	routes := make(map[string]broker.Route, len(topics))
	for name, t := range topics {
		routes[name] = broker.Route(t)
	}
	r, err := swap.NewRouter(transports, fallback, routes)
	if err != nil {
		return nil, fmt.Errorf("route: %w", err)
	}
	return r, nil
}
