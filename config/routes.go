package config

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/seambus/seambus/config/internal/file"
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/topicnames"
	"github.com/seambus/seambus/internal/safetext/spelling"
	"github.com/seambus/seambus/internal/swap"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/route"
)

// Route returns the names of a topic's transports. For a topic that is not in Topics, and for the empty
// name, it returns the default transport. If Transports lacks that name, it stands for Transport.
func (c *Config) Route(topic string) route.Topic {
	if t, ok := c.Topics[topic]; ok {
		return t
	}
	if name := c.in().file.Fallback; name != "" {
		return route.Topic{Transport: name}
	}
	return route.Topic{Transport: c.Transport.Name}
}

// namedTransport is a transport with its name and its place in the file.
type namedTransport struct {
	Transport
	name string
	path []string
}

func (b namedTransport) settings() broker.Settings { return broker.SettingsOf(b.Settings) }

// brokers returns all transports.
func (c *Config) brokers() (all []namedTransport) {
	if c.in().file.Fallback == "" {
		all = append(all, namedTransport{c.Transport, c.Transport.Name, []string{"transport"}})
	}
	for _, name := range slices.Sorted(maps.Keys(c.Transports)) {
		all = append(all, namedTransport{c.Transports[name], name, []string{"transports", name}})
	}
	return all
}

// logBroker returns the transport that keeps its messages in a database. The settings are nil if no
// transport does.
func (c *Config) logBroker() (namedTransport, logSettings) {
	for _, b := range c.brokers() {
		if s, ok := b.Settings.(logSettings); ok {
			return b, s
		}
	}
	return namedTransport{}, nil
}

func (c *Config) routed() bool { return len(c.Transports)+len(c.Topics) > 0 }

// combine returns the transport of the bus, from the transports by name.
func (c *Config) combine(all map[string]transport.Transport) (transport.Transport, error) {
	if !c.routed() {
		return all[c.Transport.Name], nil
	}
	return route.New(all, c.Route("").Transport, c.Topics)
}

// sketched returns the transport of the bus without a connection.
func (c *Config) sketched() (transport.Transport, error) {
	all := make(map[string]transport.Transport)
	for _, b := range c.brokers() {
		all[b.name] = b.settings()
	}
	return c.combine(all)
}

// needsOf returns the part of the needs that concerns one transport.
func (c *Config) needsOf(b namedTransport) transport.Needs {
	elsewhere := func(topic string) bool { return !broker.Route(c.Route(topic)).Uses(b.name) }
	needs := c.needs()
	needs.Subscriptions = slices.DeleteFunc(needs.Subscriptions, func(s transport.Subscription) bool { return elsewhere(s.Topic) })
	needs.Publishes = slices.DeleteFunc(slices.Clone(needs.Publishes), elsewhere)
	needs.DeadLetters = slices.DeleteFunc(needs.DeadLetters, elsewhere)
	needs.Relays = needs.Relays && (!elsewhere("") || len(slices.DeleteFunc(slices.Collect(maps.Keys(c.Topics)), elsewhere)) > 0)
	return needs
}

// checkRoutes reports problems of the keys transports and topics.
func (c *Config) checkRoutes() {
	caps := make(map[string]transport.Capabilities)
	log, _ := c.logBroker()
	for _, b := range c.brokers() {
		_, taken := caps[b.name]
		_, isLog := b.Settings.(logSettings)
		switch caps[b.name] = b.settings().Capabilities(); {
		case taken:
			c.wrong("has the name of the default transport", "choose another name, or write transport: "+file.Printable(b.name), b.path...)
		case c.routed() && b.Name != "" && !broker.ValidName(b.name):
			c.wrong(file.Shown(b.name)+" is not a valid name", broker.NameRule, b.path...)
		case isLog && b.name != log.name:
			c.wrong("is a second transport "+b.Name, "keep one", b.path...)
		}
		c.warnOfUnprefixedNames(b)
	}
	for topic, t := range c.Topics {
		if !topicName.MatchString(topic) {
			c.wrong("is not a topic name", "write up to 75 letters, digits, . _ and -", "topics", topic)
		}
		if t.Force {
			c.warn("disables the broker migration checks", "remove it after one deployment", "topics", topic, "force")
		}
		for _, e := range broker.Route(t).Check(caps) {
			if c.in().file.Has("topics", topic, e.Key) && !c.hidesDefaultName() { // a missing key is reported elsewhere
				c.wrong(c.in().file.Scrub(e.Problem), e.Remedy, "topics", topic, e.Key)
			}
		}
	}
	for name := range c.Subscriptions {
		if topic, _, _ := strings.Cut(name, "/"); c.Inbox == nil && c.Topics[topic].From != "" {
			c.wrong(swap.NeedsInbox, "add inbox, or see docs/operations/change-broker.md", "topics", topic, "from")
		}
	}
}

// misspelledTopics reports each entry under topics that was meant for a declared topic, whose events
// would otherwise go to the default transport. Other unknown names are allowed, because programs
// share config files, and a rollback runs an older program with a newer file.
func (c *Config) misspelledTopics() (problems []Problem) {
	declared, needs := slices.Sorted(slices.Values(topicnames.Topics())), c.needs()
	known := slices.Concat(declared, needs.Publishes, needs.DeadLetters)
	for _, name := range slices.Concat(slices.Collect(maps.Keys(c.Subscriptions)), c.Retired) {
		topic, _, _ := strings.Cut(name, "/")
		known = append(known, topic)
	}
	fallback := c.Route("").Transport
	for name, to := range c.Topics {
		if slices.Contains(known, name) || to.Transport == fallback && to.From == "" {
			continue
		}
		for _, topic := range declared {
			if _, listed := c.Topics[topic]; !listed && spelling.IsMisspelling(name, topic) {
				problems = append(problems, c.problem(
					fmt.Sprintf("is not a topic of this program, and the similar topic %q would use the default transport", topic),
					fmt.Sprintf("write %q; if both topics exist, add `%s: {transport: %s}` under topics", topic, topic, cmp.Or(file.Printable(fallback), "NAME")),
					"topics", name))
				break
			}
		}
	}
	return problems
}

// warnOfUnprefixedNames warns of listed names, to which a transport does not add its prefix. Environments
// that share a broker and a file would share these topics and groups.
func (c *Config) warnOfUnprefixedNames(b namedTransport) {
	path := slices.Concat(b.path, []string{b.Name, "prefix"})
	if !c.in().file.Has(path...) {
		return
	}
	prefix := c.in().file.Value(path...)
	var shared []string
	topics, groups := b.settings().Names()
	for _, name := range slices.Concat(slices.Collect(maps.Values(topics)), slices.Collect(maps.Values(groups))) {
		if !strings.Contains(name, prefix) && !strings.Contains(name, "*") {
			shared = append(shared, name)
		}
	}
	if slices.Sort(shared); len(shared) > 0 {
		c.warn(fmt.Sprintf("is not added to the listed names %.80q, so other environments may use them too", shared),
			"write the prefix into each of these names, unless it is meant to be shared", path...)
	}
}

// checkTopicOptions checks the options of each subscription against the transport of its topic.
func (c *Config) checkTopicOptions(t transport.Transport) []Problem {
	problems := c.checkOptions(broker.Of(t).For("").Capabilities(), func(topic string) bool { return c.Topics[topic].Transport == "" })
	for name := range c.Subscriptions {
		if topic, _, _ := strings.Cut(name, "/"); c.Topics[topic].Transport != "" {
			problems = append(problems, c.checkOptions(broker.Of(t).For(topic).Capabilities(), func(other string) bool { return other == topic })...)
		}
	}
	return problems
}

// keepRoutes sets the transport of the bus and the outboxes. If the file has one transport, but the
// tables know of named ones, that is a router too. So the last step of a change is checked, even if it
// removes the keys transports and topics.
func (s *Stack) keepRoutes(ctx context.Context) (problems []Problem) {
	c, known := s.config, false
	if s.routes = s.transport; c.routed() || !s.transport.Capabilities().Durable || !broker.ValidName(c.Transport.Name) {
		return nil
	}
	for name, db := range s.databases {
		for _, at := range c.stores(name) {
			found, err := hasRoutes(ctx, db, at)
			if known = known || found; err != nil && !dialect.TroubleOf(err).HidesTable() {
				problems = append(problems, c.failed(err, at.path...))
			}
		}
	}
	if known {
		s.routes, _ = route.New(map[string]transport.Transport{c.Transport.Name: s.transport}, c.Transport.Name, nil) // the name is valid
	}
	return problems
}
