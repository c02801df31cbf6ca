package bus

import (
	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus/wiring"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/swap"
	"github.com/seambus/seambus/transport"
)

// transportOf returns the transport that answers questions about the topic of s.
func (b *Bus) transportOf(s *subscription) transport.Transport {
	return swap.Of(b.transport, s.topic.Name())
}

// followRoutes lets a subscription with an inbox take part in changes of broker. b.mu must be held.
func (b *Bus) followRoutes(s *subscription, member, replay transport.Subscriber) {
	g := &swap.Group{
		Subscription: transport.Subscription{Topic: s.topic.Name(), Group: s.group},
		Inbox:        replay.(swap.Keeper).Routes(), Retention: s.shared.inbox.Retention(), Log: b.config.logger,
	}
	if routed, ok := member.(*swap.Subscriber); ok {
		routed.Serve(g)
	}
	if b.moves == nil {
		b.moves = make(map[string]*swap.Group)
	}
	b.moves[s.name()] = g
}

// tooEarly reports whether the group has left another broker before it had finished the events there.
// A parked event was checked when it came from the broker.
func (c *consumer) tooEarly(msg *message.Message, state *consume.State) bool {
	if state.Parked.Sequence != 0 || c.move.Admits(msg) {
		return false
	}
	state.Outcome = consume.Released
	setDelay(msg, swap.Recheck)
	return true
}

// describeRoutes adds the topics that have a transport of their own.
func (b *Bus) describeRoutes(d *wiring.Bus) {
	if r, ok := b.transport.(*swap.Router); ok {
		d.Transport, d.Topics = r.Route("").Transport, make(map[string][]string)
		for topic, route := range r.Routes() {
			d.Topics[topic] = route.Names()
		}
		for i := range d.Subscriptions {
			d.Subscriptions[i].Transport = swap.Of(r, d.Subscriptions[i].Topic).Capabilities().Name
		}
	}
}
