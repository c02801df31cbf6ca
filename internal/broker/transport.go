// Package broker gives the rest of Seambus one type for a transport. It is the only package that asks a
// driver for the optional interfaces of package transport.
//
// A [Transport] stands for a driver's transport, for one that is not open yet ([Late]), or for several
// among which each topic chooses ([Routes]). Its methods work for all three.
//
// Read in this order: transport.go finds the broker of a topic, abilities.go asks it, and settings.go asks
// a driver before anything is open. Then routes.go, and late.go with late_parts.go.
package broker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/events/topicnames"
	"github.com/seambus/seambus/transport"
)

// Transport is a transport with the methods of all optional interfaces. The zero Transport stands for no
// connection: it can do nothing, and knows nothing.
type Transport struct {
	given transport.Transport
	from  transport.Transport // the broker that a topic is leaving; see [Transport.For]
}

// Of returns t as a [Transport]. t may be nil, or a Transport already.
func Of(t transport.Transport) Transport {
	if own, ok := t.(Transport); ok {
		return own
	}
	return Transport{given: t}
}

// OfInspector is [Of] for a value that need not be a transport. It must not be nil.
func OfInspector(i transport.Inspector) Transport {
	if t, ok := i.(transport.Transport); ok {
		return Of(t)
	}
	return Of(inspector{Inspector: i})
}

// inspector only answers questions about groups. It cannot publish or subscribe.
type inspector struct {
	transport.Transport
	transport.Inspector
}

func (inspector) Capabilities() transport.Capabilities { return transport.Capabilities{} }

func (i inspector) FindMissing(ctx context.Context, topic, group string) (string, error) {
	if f, ok := i.Inspector.(transport.Finder); ok {
		return f.FindMissing(ctx, topic, group)
	}
	return "", nil
}

// Exists reports whether t is not the zero Transport.
func (t Transport) Exists() bool { return t.given != nil }

// Public returns t for a program: the driver's own transport if t stands for just that, and otherwise t.
// It returns nil if t does not stand for a transport.
func (t Transport) Public() transport.Transport {
	if _, only := t.given.(inspector); only {
		return nil
	}
	if _, late := t.given.(*Late); late || t.Routes() != nil || t.Changing() {
		return t
	}
	return t.given
}

// Publisher implements [transport.Transport].
func (t Transport) Publisher() message.Publisher { return t.given.Publisher() }

// Subscriber implements [transport.Transport].
func (t Transport) Subscriber(cfg transport.SubscriberConfig) (transport.Subscriber, error) {
	return t.given.Subscriber(cfg)
}

// Close implements [transport.Transport].
func (t Transport) Close() error { return t.given.Close() }

// Capabilities returns what all brokers of t support. Call [Transport.For] first to get those of a topic.
func (t Transport) Capabilities() transport.Capabilities {
	switch {
	case !t.Exists():
		return transport.Capabilities{}
	case t.Changing():
		return common(t.from.Capabilities(), t.given.Capabilities())
	}
	return t.given.Capabilities()
}

// Routes returns the routes of t, or nil if all topics have one transport.
func (t Transport) Routes() *Routes {
	if r, ok := t.given.(interface{ routes() *Routes }); ok && !t.Changing() {
		return r.routes()
	}
	return nil
}

// For returns the transport that answers questions about a topic. During a change of broker it stands for
// both. Do not publish or subscribe with the result.
func (t Transport) For(topic string) Transport {
	if varies, ok := t.given.(interface {
		ForTopic(topic string) transport.Transport
	}); ok {
		return Of(varies.ForTopic(topic))
	}
	r := t.Routes()
	if r == nil {
		return t.Opened()
	}
	route := r.Route(topic)
	to := r.Part(route.Transport).Opened()
	if route.From != "" {
		to.from = r.Part(route.From).Opened().given
	}
	return to
}

// Opened returns the transport for which t stands in, if t is a [Late] that is open. Otherwise it returns t.
func (t Transport) Opened() Transport {
	if late, ok := t.given.(*Late); ok {
		if opened := late.latest.Load().opened; opened != nil {
			t.given = Of(opened).given
		}
	}
	return t
}

// Changing reports whether t is the result of [Transport.For] for a topic that changes its broker.
func (t Transport) Changing() bool { return t.from != nil }

// Each returns the transports that carry a topic: one, or during a change the old and then the new one.
func (t Transport) Each(topic string) []Transport {
	if t = t.For(topic); t.Changing() {
		return []Transport{{given: t.from}, {given: t.given}}
	}
	return []Transport{t}
}

// Parts returns the transports behind t by name. Without routes it has t under the empty name.
func (t Transport) Parts() map[string]Transport {
	if r := t.Routes(); r != nil {
		return maps.Clone(r.parts)
	}
	return map[string]Transport{"": t}
}

// Unused returns the transports behind t that do not carry a topic.
func (t Transport) Unused(topic string) (others []Transport) {
	if r := t.Routes(); r != nil {
		for _, name := range r.Names() {
			if !r.Route(topic).Uses(name) {
				others = append(others, r.Part(name).Opened())
			}
		}
	}
	return others
}

// NameFor returns the kind of a topic's transport. During a change that is the new one.
func (t Transport) NameFor(topic string) string { return t.For(topic).given.Capabilities().Name }

// TopicSettings returns the settings of t that name topics: the names on each broker, and the routes.
func (t Transport) TopicSettings() (all []topicnames.Setting) {
	parts := t.Parts()
	for _, name := range slices.Sorted(maps.Keys(parts)) {
		if topics, _ := parts[name].Names(); topics != nil {
			all = append(all, topicnames.NewSetting("transport "+cmp.Or(name, t.Capabilities().Name), topics))
		}
	}
	if r := t.Routes(); r != nil {
		all = append(all, topicnames.NewSetting("topics", r.byTopic))
	}
	return all
}

// Waiting returns the transports behind t that are not open yet, by name.
func (t Transport) Waiting() map[string]*Late {
	found := make(map[string]*Late)
	for name, part := range t.Parts() {
		if late, ok := part.Opened().given.(*Late); ok {
			found[cmp.Or(name, late.Capabilities().Name)] = late
		}
	}
	return found
}

// Unopened says why a transport of the topic is not open yet, or returns nil.
func (t Transport) Unopened(topic string) error {
	for name, late := range t.Waiting() {
		switch r, err := t.Routes(), late.Err(); {
		case err == nil:
		case r == nil:
			return err
		case r.Route(topic).Uses(name):
			return fmt.Errorf("transport %s: %w", name, err)
		}
	}
	return nil
}

// MayBeLate reports whether a transport of the topic may be away while the process and its databases work.
func (t Transport) MayBeLate(topic string) bool {
	if r := t.Routes(); r != nil {
		return slices.ContainsFunc(r.Route(topic).Names(), func(name string) bool { return r.Part(name).MayBeLate(topic) })
	}
	_, late := t.given.(*Late) // also for a log in another database
	return late || HasOwnServer(t.Capabilities())
}

// Together calls fn for all elements at the same time.
func Together[T any](all []T, fn func(T) error) error {
	errs := make([]error, len(all))
	var wg sync.WaitGroup
	for i, one := range all {
		wg.Go(func() { errs[i] = fn(one) })
	}
	wg.Wait()
	return errors.Join(errs...)
}
