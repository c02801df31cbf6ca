// Package route lets one bus use a different broker for each topic, and moves a topic to another
// broker without downtime. It implements the transports and topics settings of the config file. See
// docs/operations/change-broker.md for the migration steps.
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
	// From is the name of the transport that the topic is migrating from. While it is set, producers
	// publish to both transports and groups read from both, so each group needs an inbox to
	// deduplicate the events.
	From string `config:"from" doc:"Name of the transport that the topic is migrating from. While it is set, producers publish to both transports and groups read from both."`
	// Force uses Transport even if events may be left on the topic's previous transport.
	Force bool `config:"force" doc:"Use the transport even if events may be left on the topic's previous one. Groups then miss these events."`
}

// New returns a transport that routes each topic to one of the named transports. Topics that are
// not listed in topics use the transport named by fallback. Closing the result closes all of them.
//
// Pass the result to bus.New and outbox.New without wrapping it, so that they can apply the limits
// of each topic's transport and verify the steps of a migration. Outboxes and inboxes store the
// transport names, so a broker's name must not change and must be the same in all services.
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
