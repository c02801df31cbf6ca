package config

import (
	"slices"

	"github.com/seambus/seambus/config/internal/file"
	"github.com/seambus/seambus/internal/events/topicnames"
	"github.com/seambus/seambus/internal/store/watchstore"
)

// addWatched checks the key watch, and adds the subscription that copies each of its topics. So all
// commands treat it like any other.
func (c *Config) addWatched() {
	if len(c.Watch) == 0 {
		return
	}
	if c.Inbox == nil {
		c.wrong("requires a database, through which each process receives the events", "add the inbox setting", "watch")
	}
	if c.Service == "" {
		c.wrong("requires the service name, because each service has its own group", "add the service setting", "watch")
	}
	if c.Subscriptions == nil {
		c.Subscriptions = make(map[string]Subscription)
	}
	for _, topic := range c.Watch {
		if topicnames.Check("topic", topic) != nil {
			c.wrong(file.Shown(topic)+" is not a valid topic name", "write up to 30 lower-case letters, digits and -"+otherNames, "watch")
			continue
		}
		name := topic + "/" + watchstore.Group(c.Service)
		if _, listed := c.Subscriptions[name]; !listed {
			c.Subscriptions[name] = Subscription{}
		}
	}
}

// watches reports whether a subscription comes from the key watch.
func (c *Config) watches(topic, group string) bool {
	return slices.Contains(c.Watch, topic) && group == watchstore.Group(c.Service)
}
