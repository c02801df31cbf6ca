package sqs

import (
	"maps"
	"slices"
	"strings"

	"github.com/seambus/seambus/transport"
)

var (
	_ transport.Locator = (*Transport)(nil)
	_ transport.Locator = (*Settings)(nil)
	_ transport.Namer   = (*Transport)(nil)
	_ transport.Namer   = (*Settings)(nil)
)

// Locate returns the name of the group's queue, and of its SNS topic if it has one.
func (t *Transport) Locate(topic, group string) string { return t.cfg.locate(topic, group) }

// Locate is like [Transport.Locate], but does not need an open transport.
func (s *Settings) Locate(topic, group string) string {
	cfg, _ := s.config() // Check reports what is wrong
	return cfg.locate(topic, group)
}

func (c *config) locate(topic, group string) string {
	name, err := c.queueName(topic, group)
	if err != nil {
		return "" // New, or the subscription, refuses it
	}
	if c.fansOut(topic) {
		return "queue " + name + " behind SNS topic " + c.snsName(topic)
	}
	return "queue " + name
}

func (c *config) snsName(topic string) string {
	if arn := c.TopicARNs[topic]; arn != "" {
		return arn[strings.LastIndexByte(arn, ':')+1:]
	}
	return c.Prefix + topic + ".fifo"
}

// Names returns the SNS topic or the queue that each topic is published to. See [transport.Namer].
func (t *Transport) Names() (topics, groups map[string]string) { return t.cfg.destinations(), nil }

// Names is like [Transport.Names], but does not need an open transport.
func (s *Settings) Names() (topics, groups map[string]string) {
	cfg, _ := s.config() // Check reports what is wrong
	return cfg.destinations(), nil
}

func (c *config) destinations() map[string]string {
	names := make(map[string]string)
	if c.SoleGroup != "" {
		names["*"] = c.Prefix + "*_" + c.SoleGroup + ".fifo"
	}
	for tg := range c.queues {
		if name, err := c.queueName(tg.topic, tg.group); err == nil && !c.fansOut(tg.topic) && !c.queues[tg].standard() {
			names[tg.topic] = name
		}
	}
	for _, topic := range slices.Concat([]string{"*"}, c.FanoutTopics, slices.Collect(maps.Keys(c.TopicARNs))) {
		if c.fansOut(topic) {
			names[topic] = c.snsName(topic)
		}
	}
	return names
}
