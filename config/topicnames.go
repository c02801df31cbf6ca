package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/seambus/seambus/internal/events/topicnames"
	"github.com/seambus/seambus/transport"
)

// otherNames ends the remedy for an invalid name of a topic.
const otherNames = "; if the broker must keep another name, set the transport's key topics, for example transport.kafka.topics: {ticket-sales: ticket.sales}"

// topicNames reports the entries that name no known topic. The command knows only the topics of the
// file's subscriptions, so it warns only of a similar name. The bus and the outboxes repeat the
// check with all topics of the program.
func (x *examination) topicNames() {
	c := x.config
	needs := c.needs()
	known := slices.Concat(topicnames.Topics(), needs.Publishes, needs.DeadLetters)
	for _, s := range needs.Subscriptions {
		known = append(known, s.Topic)
	}
	report := func(s topicnames.Setting, path func(topic string) []string) {
		for _, u := range s.Unknown(known) {
			switch encrypts := s.Name == topicnames.Encryption; {
			case encrypts && u.Similar != "":
				x.warn(fmt.Sprintf("is similar to the topic %q, which is not encrypted", u.Similar), "check the name: a program without this topic does not start", path(u.Topic)...)
			case encrypts:
				x.fine("no subscription has this topic; a program that does not declare it does not start", path(u.Topic)...)
			case u.Similar != "":
				x.warn(shown(u.Topic)+" is not a known topic", fmt.Sprintf("did you mean %q?", u.Similar), path(u.Topic)...)
			}
		}
	}
	for _, s := range []topicnames.Setting{topicnames.NewSetting(topicnames.Encryption, c.Encryption), topicnames.NewSetting("topics", c.Topics)} {
		report(s, func(topic string) []string { return []string{s.Name, topic} })
	}
	for _, b := range c.brokers() {
		if n, ok := b.Settings.(transport.Namer); ok {
			topics, _ := n.Names()
			report(topicnames.NewSetting("transport", topics), func(string) []string { return b.path })
		}
	}
}

// warnOfUnprefixedNames warns of listed names, to which a transport does not add its prefix. Environments
// that share a broker and a file would share these topics and groups.
func (c *Config) warnOfUnprefixedNames(d *decoder, b broker) {
	path := slices.Concat(b.path, []string{b.Name, "prefix"})
	n, ok := b.Settings.(transport.Namer)
	given := c.in().root.lookup(path)
	if !ok || given == nil {
		return
	}
	prefix, _ := d.peek(given.text) // an error is reported with the key
	var shared []string
	topics, groups := n.Names()
	for _, name := range slices.Concat(slices.Collect(maps.Values(topics)), slices.Collect(maps.Values(groups))) {
		if !strings.Contains(name, prefix) && !strings.Contains(name, "*") {
			shared = append(shared, name)
		}
	}
	if slices.Sort(shared); len(shared) > 0 {
		d.warnings = append(d.warnings, c.problem(fmt.Sprintf("is not added to the listed names %.80q, so other environments may use them too", shared),
			"write the prefix into each of these names, unless it is meant to be shared", path...))
	}
}
