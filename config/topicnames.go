package config

import (
	"fmt"
	"slices"

	"github.com/seambus/seambus/internal/declared"
	"github.com/seambus/seambus/transport"
)

// topicNames reports the entries that name no known topic. The command knows only the topics of the
// file's subscriptions, so it warns only of a similar name. The bus and the outboxes repeat the
// check with all topics of the program.
func (x *examination) topicNames() {
	c := x.config
	needs := c.needs()
	known := slices.Concat(declared.Topics(), needs.Publishes, needs.DeadLetters)
	for _, s := range needs.Subscriptions {
		known = append(known, s.Topic)
	}
	report := func(s declared.Setting, path func(topic string) []string) {
		for _, u := range s.Unknown(known) {
			switch encrypts := s.Name == declared.Encryption; {
			case encrypts && u.Similar != "":
				x.warn(fmt.Sprintf("is similar to the topic %q, which is not encrypted", u.Similar), "check the name", path(u.Topic)...)
			case encrypts:
				x.fine("no subscription has this topic; the program checks the name when it runs", path(u.Topic)...)
			case u.Similar != "":
				x.warn(shown(u.Topic)+" is not a known topic", fmt.Sprintf("did you mean %q?", u.Similar), path(u.Topic)...)
			}
		}
	}
	for _, s := range []declared.Setting{declared.NewSetting(declared.Encryption, c.Encryption), declared.NewSetting("topics", c.Topics)} {
		report(s, func(topic string) []string { return []string{s.Name, topic} })
	}
	for _, b := range c.brokers() {
		if n, ok := b.Settings.(transport.Namer); ok {
			topics, _ := n.Names()
			report(declared.NewSetting("transport", topics), func(string) []string { return b.path })
		}
	}
}
