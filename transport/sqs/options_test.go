package sqs

import "time"

// These options let tests change single settings.

func WithAlter() Option { return option(func(c *config) { c.Alter = true }) }

func WithLinger(d time.Duration) Option { return option(func(c *config) { c.Linger = d }) }

func WithMessageBytes(n int) Option { return option(func(c *config) { c.MessageBytes = &n }) }

func WithTopicARN(topic, arn string) Option {
	return option(func(c *config) {
		if c.TopicARNs == nil {
			c.TopicARNs = make(map[string]string)
		}
		c.TopicARNs[topic] = arn
	})
}
