package broker

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/seambus/seambus/internal/nilcheck"
	"github.com/seambus/seambus/transport"
)

// Route names the transport of a topic; see route.Topic.
type Route struct {
	Transport string `json:"transport"`
	From      string `json:"from,omitempty"`
	Force     bool   `json:"-"`
}

// Names returns the route's transports, the old one first.
func (r Route) Names() []string {
	if r.From == "" {
		return []string{r.Transport}
	}
	return []string{r.From, r.Transport}
}

// Uses reports whether name is one of the route's transports.
func (r Route) Uses(name string) bool { return slices.Contains(r.Names(), name) }

// HasUsed reports whether a group or an outbox with the configured route r has had a topic on one of r's
// transports. It must have had the topic somewhere. stored is the route of its progress or plan, or zero.
func (r Route) HasUsed(name string, stored Route, fallback string) bool {
	switch {
	case r.From == "": // without a router nothing is stored, or what is stored is old
		return name == fallback || stored.Uses(name)
	case name == r.From:
		return stored.Transport == "" || stored.Uses(name)
	}
	return stored.Transport == name // stored.From may be that of an earlier change in the other direction
}

func (r Route) String() string { return strings.Join(r.Names(), " and ") }

// Check returns the problems of a route among transports with these capabilities.
func (r Route) Check(caps map[string]transport.Capabilities) (found []*transport.SettingError) {
	wrong := func(key, name, problem, remedy string) {
		shown := fmt.Sprintf("%.40q", name)
		if strings.ContainsAny(name, ":@") { // it may have a password
			shown = "a URL"
		}
		found = append(found, &transport.SettingError{Key: key, Problem: shown + " " + problem, Remedy: remedy})
	}
	check := func(key, name string) {
		if c, ok := caps[name]; !ok {
			wrong(key, name, "is not the name of a transport", "choose from "+strings.Join(slices.Sorted(maps.Keys(caps)), ", "))
		} else if r.From != "" && !c.Durable {
			wrong(key, name, "is not durable, so it cannot be used in a live broker change", "remove from")
		}
	}
	check("transport", r.Transport)
	switch {
	case r.From == "":
	case r.From == r.Transport:
		wrong("from", r.From, "is also the new transport", "specify the old transport, or remove from")
	case r.Force:
		wrong("from", r.From, "cannot be combined with force, which abandons the old transport", "remove one of them")
	default:
		check("from", r.From)
	}
	return found
}

const namePattern = `[a-z][a-z0-9-]{0,29}`

// NameRule says which names [ValidName] accepts.
const NameRule = "use up to 30 lowercase letters, digits and hyphens, starting with a letter"

// ValidName reports whether a transport may have this name.
var ValidName = regexp.MustCompile(`^` + namePattern + `$`).MatchString

// Routes has several transports, and says which of them each topic uses. Its fields do not change. A
// [Transport] finds it in the transport that embeds it, which is the router of package swap.
type Routes struct {
	parts    map[string]Transport
	fallback string
	byTopic  map[string]Route
}

// NewRoutes returns the routes; see route.New.
func NewRoutes(transports map[string]transport.Transport, fallback string, routes map[string]Route) (*Routes, error) {
	r := &Routes{make(map[string]Transport), fallback, maps.Clone(routes)}
	var errs []error
	caps := make(map[string]transport.Capabilities)
	for _, name := range slices.Sorted(maps.Keys(transports)) {
		if !ValidName(name) {
			errs = append(errs, fmt.Errorf("%.40q is not a valid transport name: %s", name, NameRule))
		}
		if t := transports[name]; nilcheck.IsNil(t) {
			errs = append(errs, fmt.Errorf("transport %.40q is nil (did you check the error from its constructor?)", name))
		} else {
			r.parts[name], caps[name] = Of(t), t.Capabilities()
		}
	}
	for _, e := range (Route{Transport: fallback}).Check(caps) {
		errs = append(errs, fmt.Errorf("default %w", e))
	}
	for _, topic := range slices.Sorted(maps.Keys(routes)) {
		if topic == "" {
			errs = append(errs, errors.New("a topic name is empty"))
		}
		for _, e := range routes[topic].Check(caps) {
			errs = append(errs, fmt.Errorf("topic %.80q: %w", topic, e))
		}
	}
	if errs != nil {
		return nil, errors.Join(errs...)
	}
	return r, nil
}

func (r *Routes) routes() *Routes { return r }

// Names returns the names of the transports, sorted.
func (r *Routes) Names() []string { return slices.Sorted(maps.Keys(r.parts)) }

// Part returns the transport with this name.
func (r *Routes) Part(name string) Transport { return r.parts[name] }

// Durable reports whether the transport with this name is durable.
func (r *Routes) Durable(name string) bool { return r.parts[name].Capabilities().Durable }

// Route returns the route of a topic. The empty name has that of all topics without one of their own.
func (r *Routes) Route(topic string) Route {
	if route, ok := r.byTopic[topic]; ok {
		return route
	}
	return Route{Transport: r.fallback}
}

// Listed returns the routes that were given, by topic.
func (r *Routes) Listed() map[string]Route { return maps.Clone(r.byTopic) }

// Capabilities returns what all transports support.
func (r *Routes) Capabilities() transport.Capabilities {
	caps := r.parts[r.fallback].Capabilities()
	for _, name := range r.Names() {
		if name != r.fallback {
			caps = common(caps, r.parts[name].Capabilities())
		}
	}
	return caps
}

// Close closes all transports.
func (r *Routes) Close() error {
	return Together(r.Names(), func(name string) error { return r.parts[name].Close() })
}
