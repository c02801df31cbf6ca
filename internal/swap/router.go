package swap

import (
	"cmp"
	"context"
	"crypto/sha256"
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
			wrong(key, name, "is not durable, so it cannot take part in a live change", "leave out from")
		}
	}
	check("transport", r.Transport)
	switch {
	case r.From == "":
	case r.From == r.Transport:
		wrong("from", r.From, "is also the new transport", "name the old one, or leave out from")
	case r.Force:
		wrong("from", r.From, "cannot be used with force, which gives up the old transport", "leave out one of them")
	default:
		check("from", r.From)
	}
	return found
}

const namePattern = `[a-z][a-z0-9-]{0,29}`

// NameRule says which names [ValidName] accepts.
const NameRule = "write up to 30 lower-case letters, digits and -, and begin with a letter"

// ValidName reports whether a transport may have this name.
var ValidName = regexp.MustCompile(`^` + namePattern + `$`).MatchString

// Router is a transport that passes each topic on to one of several. Its fields do not change.
type Router struct {
	transports map[string]transport.Transport
	fallback   string
	routes     map[string]Route
}

// NewRouter returns a router; see route.New.
func NewRouter(transports map[string]transport.Transport, fallback string, routes map[string]Route) (*Router, error) {
	r := &Router{maps.Clone(transports), fallback, maps.Clone(routes)}
	var errs []error
	caps := make(map[string]transport.Capabilities)
	for _, name := range r.names() {
		if !ValidName(name) {
			errs = append(errs, fmt.Errorf("%.40q is not a valid name of a transport: %s", name, NameRule))
		}
		if t := transports[name]; nilcheck.IsNil(t) {
			errs = append(errs, fmt.Errorf("transport %.40q is nil (did you check the error from its constructor?)", name))
		} else {
			caps[name] = t.Capabilities()
		}
	}
	for _, e := range (Route{Transport: fallback}).Check(caps) {
		errs = append(errs, fmt.Errorf("default %w", e))
	}
	for _, topic := range slices.Sorted(maps.Keys(routes)) {
		if topic == "" {
			errs = append(errs, errors.New("the name of a topic is empty"))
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

func (r *Router) names() []string { return slices.Sorted(maps.Keys(r.transports)) }

// Route returns the route of a topic.
func (r *Router) Route(topic string) Route {
	if route, ok := r.routes[topic]; ok {
		return route
	}
	return Route{Transport: r.fallback}
}

// Routes returns the routes that were given, by topic.
func (r *Router) Routes() map[string]Route { return maps.Clone(r.routes) }

// Transports returns the transports by name.
func (r *Router) Transports() map[string]transport.Transport { return maps.Clone(r.transports) }

func (r *Router) durable(name string) bool { return r.transports[name].Capabilities().Durable }

// Destination says where a relay publishes to. Relays with different destinations do not run at the
// same time. If all topics use the default, it is that of a relay without a router.
func (r *Router) Destination() string {
	var routes []string
	for _, topic := range slices.Sorted(maps.Keys(r.routes)) {
		if to := r.routes[topic].String(); to != r.fallback {
			routes = append(routes, topic+": "+to)
		}
	}
	text := strings.Join(append([]string{r.fallback}, routes...), ", ")
	if len(text) > 150 {
		return fmt.Sprintf("%s... %.8x", text[:150], sha256.Sum256([]byte(text)))
	}
	return text
}

// destination is the result of [Router.Destination], or the name of a single transport. Relays of all
// releases store it as a text.
type destination struct {
	fallback string
	routes   map[string][]string
	// cutAfter is the last topic of a text that was shortened. The routes of later topics are unknown.
	cutAfter *string
}

func parseDestination(text string) destination {
	text, _, cut := strings.Cut(text, "... ")
	entries := strings.Split(text, ", ")
	d := destination{fallback: entries[0], routes: make(map[string][]string)}
	if cut {
		entries, d.cutAfter = entries[:max(len(entries)-1, 1)], new("")
	}
	for _, entry := range entries[1:] {
		topic, names, _ := strings.Cut(entry, ": ")
		if d.routes[topic] = strings.Split(names, " and "); cut {
			*d.cutAfter = topic
		}
	}
	return d
}

// of returns the transports of a topic, or nil if they are unknown.
func (d destination) of(topic string) []string {
	if names, listed := d.routes[topic]; listed || d.cutAfter != nil && topic > *d.cutAfter {
		return names
	}
	return []string{d.fallback}
}

// OneStepApart reports whether two destinations can be those of one rollout of a change of broker, in either
// direction: each topic keeps one of its transports. used returns the topics of the outbox. It is called
// only if the defaults differ, as in the last step.
func OneStepApart(a, b string, used func() ([]string, error)) (bool, error) {
	one, other := parseDestination(a), parseDestination(b)
	topics := slices.AppendSeq(slices.Collect(maps.Keys(one.routes)), maps.Keys(other.routes))
	if len(topics) == 0 {
		return false, nil
	}
	if one.fallback != other.fallback {
		more, err := used()
		if err != nil {
			return false, err
		}
		topics = append(topics, more...)
	}
	jumps := func(topic string) bool {
		these, those := one.of(topic), other.of(topic)
		shared := func(name string) bool { return slices.Contains(those, name) }
		return these != nil && those != nil && !slices.ContainsFunc(these, shared)
	}
	return !slices.ContainsFunc(topics, jumps), nil
}

// Capabilities returns what all transports support. [TransportFor] has the capabilities of one topic.
func (r *Router) Capabilities() transport.Capabilities {
	caps := r.transports[r.fallback].Capabilities()
	for _, name := range r.names() {
		if name != r.fallback {
			caps = common(caps, r.transports[name].Capabilities())
		}
	}
	return caps
}

// Ping asks all transports at the same time, so that one without an answer does not hide the others.
func (r *Router) Ping(ctx context.Context) error {
	return each(r.names(), func(name string) error {
		if p, ok := r.transports[name].(transport.Pinger); ok {
			if err := p.Ping(ctx); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
		}
		return nil
	})
}

// Incidents implements [transport.Reporter].
func (r *Router) Incidents() (all []transport.Incident) {
	for _, name := range r.names() {
		if t, ok := r.transports[name].(transport.Reporter); ok {
			all = append(all, t.Incidents()...)
		}
	}
	return all
}

// CheckTopic implements [transport.TopicChecker].
func (r *Router) CheckTopic(topic string) (err error) {
	if topic == "" && len(r.routes) > 0 {
		return nil
	}
	for _, name := range r.Route(topic).Names() {
		if t, ok := r.transports[name].(transport.TopicChecker); ok {
			err = errors.Join(err, t.CheckTopic(topic))
		}
	}
	return err
}

// Inspect implements [transport.Inspector].
func (r *Router) Inspect(ctx context.Context, topic, group string) (transport.GroupState, error) {
	return Inspect(ctx, TransportFor(r, topic), topic, group)
}

// Names implements [transport.Namer]. A topic that moves has the names of its new transport.
func (r *Router) Names() (topics, groups map[string]string) {
	topics, groups = make(map[string]string), make(map[string]string)
	of := func(name string) (t, g map[string]string) {
		if n, ok := r.transports[name].(transport.Namer); ok {
			return n.Names()
		}
		return nil, nil
	}
	t, g := of(r.fallback)
	maps.Copy(topics, t)
	maps.Copy(groups, g)
	for topic, route := range r.routes {
		t, g := of(route.Transport)
		topics[topic], groups[topic] = cmp.Or(t[topic], t["*"], "*"), cmp.Or(g[topic], g["*"], "*")
		for key, name := range g {
			if group, single := strings.CutPrefix(key, "*/"); single {
				groups[topic+"/"+group] = name
			}
		}
	}
	return topics, groups
}

// Close closes all transports.
func (r *Router) Close() error {
	return each(r.names(), func(name string) error { return r.transports[name].Close() })
}
