package watermillkafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/seambus/seambus/transport/internal/brokers"
	"github.com/seambus/seambus/transport/internal/wmdriver"
)

// within returns when ctx ends. Calls of sarama have timeouts, but no context.
func within(ctx context.Context, call func() error) error {
	result := make(chan error, 1)
	go func() { result <- call() }()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Ping asks a broker for the metadata of the topics in use. Before the first use, sarama asks for all.
func (c *cluster) Ping(ctx context.Context) error {
	var topics []string
	for topic := range c.found.Range {
		topics = append(topics, topic.(string))
	}
	return within(ctx, func() error { return c.client.RefreshMetadata(topics...) })
}

func (c *cluster) FindTopic(ctx context.Context, topic string) error {
	return within(ctx, func() error { return c.find(topic) })
}

func (c *cluster) CreateTopic(ctx context.Context, topic string) error {
	return within(ctx, func() error { return c.create(topic) })
}

func (c *cluster) find(topic string) error {
	err := c.client.RefreshMetadata(topic)
	switch {
	case errors.Is(err, sarama.ErrUnknownTopicOrPartition):
		return fmt.Errorf("topic %q %w", topic, wmdriver.ErrMissing)
	case err != nil:
		return fmt.Errorf("topic %q: %w", topic, err)
	}
	return nil
}

// prepare returns nil if the topic exists, or was created.
func (c *cluster) prepare(topic string) error {
	if _, ok := c.found.Load(topic); ok {
		return nil
	}
	err := c.find(topic)
	if errors.Is(err, wmdriver.ErrMissing) && c.settings.Create != nil {
		err = c.create(topic)
	}
	if err == nil {
		c.found.Store(topic, true)
	}
	return err
}

func (c *cluster) create(topic string) error {
	admin, err := sarama.NewClusterAdminFromClient(c.client) // its Close would close the client
	if err == nil {
		with := cmp.Or(c.settings.Create, new(TopicSettings))
		err = admin.CreateTopic(topic, &sarama.TopicDetail{NumPartitions: cmp.Or(with.Partitions, -1), ReplicationFactor: cmp.Or(with.Replication, -1)}, false)
	}
	if err != nil && !errors.Is(err, sarama.ErrTopicAlreadyExists) {
		return fmt.Errorf("create topic %q: %w", topic, err)
	}
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) { // brokers learn of the topic later than the controller
		if err := c.find(topic); !errors.Is(err, wmdriver.ErrMissing) || time.Since(began) > 30*time.Second {
			return err
		}
	}
}

// warnPatience limits how long each question for a warning delays a subscription.
const warnPatience = 5 * time.Second

// warnOfPartialCommits warns if a group has commits, but none for a partition that has records. Without an
// answer of the broker it logs nothing.
func (c *cluster) warnOfPartialCommits(ctx context.Context, topic, group string) {
	if c.log == nil || c.config.Consumer.Offsets.Initial != sarama.OffsetOldest {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, warnPatience)
	defer cancel()
	var all []backlog
	err := within(ctx, func() (err error) {
		all, err = c.backlogs(topic, group)
		return err
	})
	if err != nil || !slices.ContainsFunc(all, func(b backlog) bool { return b.committed }) {
		return
	}
	var missing []int32
	for _, b := range all {
		if !b.committed && b.lag > 0 {
			missing = append(missing, b.partition)
		}
	}
	brokers.LogPartialCommits(ctx, c.log, scheme, topic, group, missing)
}

// describe returns what the cluster says about an existing topic. Its settings need the right
// DescribeConfigs.
func (c *cluster) describe(ctx context.Context, topic string) (brokers.KafkaTopic, error) {
	described := brokers.KafkaTopic{Name: topic, Settings: make(map[string]string), Brokers: len(c.client.Brokers())}
	err := within(ctx, func() error {
		admin, err := sarama.NewClusterAdminFromClient(c.client)
		if err != nil {
			return err
		}
		results, err := admin.DescribeConfigs([]*sarama.ConfigResource{{Type: sarama.TopicResource, Name: topic}}, sarama.DescribeConfigsOptions{})
		if err != nil || len(results) == 0 {
			return cmp.Or(err, sarama.ErrIncompleteResponse)
		}
		if code := results[0].ErrorCode; !errors.Is(code, sarama.ErrNoError) {
			return code
		}
		for _, e := range results[0].Configs {
			described.Settings[e.Name] = e.Value
		}
		partitions, err := c.client.Partitions(topic)
		for _, p := range partitions {
			replicas, _ := c.client.Replicas(topic, p) // it also lists those that are not available
			described.AddPartition(len(replicas))
		}
		return err
	})
	if err != nil {
		return brokers.KafkaTopic{}, err
	}
	return described, nil
}

func (c *cluster) TopicWarnings(ctx context.Context, name string) []string {
	described, err := c.describe(ctx, name)
	if err != nil {
		return []string{brokers.UnknownKafkaSettings(name, err)}
	}
	return described.Warnings()
}

// warnOfCompaction warns if a topic is compacted. Without an answer of the broker it logs nothing.
func (c *cluster) warnOfCompaction(ctx context.Context, topic string) {
	if c.log == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, warnPatience)
	defer cancel()
	if described, err := c.describe(ctx, topic); err == nil {
		described.LogCompaction(ctx, c.log, scheme)
	}
}
