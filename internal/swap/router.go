package swap

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/transport"
)

// router is the transport that passes each topic on by its route. publisher.go and subscriber.go have its
// methods.
type router struct{ *broker.Routes }

// NewRouter returns a router; see route.New.
func NewRouter(transports map[string]transport.Transport, fallback string, routes map[string]broker.Route) (broker.Transport, error) {
	r, err := broker.NewRoutes(transports, fallback, routes)
	if err != nil {
		return broker.Transport{}, err
	}
	return broker.Of(router{r}), nil
}

// Destination says where a relay publishes to. Relays with different destinations do not run at the
// same time. If all topics use the default, it is that of a relay without a router.
func Destination(r *broker.Routes) string {
	listed, fallback := r.Listed(), r.Route("").Transport
	var routes []string
	for _, topic := range slices.Sorted(maps.Keys(listed)) {
		if to := listed[topic].String(); to != fallback {
			routes = append(routes, topic+": "+to)
		}
	}
	text := strings.Join(append([]string{fallback}, routes...), ", ")
	if len(text) > 150 {
		return fmt.Sprintf("%s... %.8x", text[:150], sha256.Sum256([]byte(text)))
	}
	return text
}

// destination is the result of [Destination], or the name of a single transport. Relays of all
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
