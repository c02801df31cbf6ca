package watermillkafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/seambus/seambus/transport"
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
		with := c.settings.Create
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

// Inspect knows only the lag.
func (c *cluster) Inspect(ctx context.Context, topic, group string) (transport.GroupState, error) {
	return wmdriver.State(c.Lag(ctx, topic, group))
}

// Lag returns the number of offsets after those that the group has committed.
func (c *cluster) Lag(ctx context.Context, topic, group string) (int64, error) {
	var all []backlog
	err := within(ctx, func() (err error) {
		all, err = c.backlogs(c.settings.topic(topic), c.settings.group(group))
		return err
	})
	switch {
	case errors.Is(err, sarama.ErrOutOfBrokers):
		err = fmt.Errorf("%w: %w", transport.ErrUnavailable, err)
	case errors.Is(err, sarama.ErrGroupAuthorizationFailed), errors.Is(err, sarama.ErrTopicAuthorizationFailed):
		err = fmt.Errorf("%w: %w", errors.ErrUnsupported, err)
	}
	if err != nil {
		return 0, fmt.Errorf("%s: lag of group %q on topic %q: %w", scheme, group, topic, err)
	}
	var lag int64
	for _, b := range all {
		lag += b.lag
	}
	return lag, nil
}

// backlog is what waits for a group in one partition.
type backlog struct {
	partition int32
	committed bool
	lag       int64
}

func (c *cluster) backlogs(topic, group string) (all []backlog, err error) {
	if err := c.find(topic); err != nil { // partitions and leaders may have changed
		return nil, err
	}
	partitions, err := c.client.Partitions(topic)
	if err != nil {
		return nil, err
	}
	admin, err := sarama.NewClusterAdminFromClient(c.client)
	if err != nil {
		return nil, err
	}
	committed, err := admin.ListConsumerGroupOffsets(group, map[string][]int32{topic: partitions})
	if err != nil {
		return nil, err
	}
	for _, p := range partitions {
		at := committed.GetBlock(topic, p)
		if at == nil {
			return nil, sarama.ErrIncompleteResponse
		}
		if !errors.Is(at.Err, sarama.ErrNoError) {
			return nil, at.Err
		}
		first, firstErr := c.client.GetOffset(topic, p, sarama.OffsetOldest)
		end, endErr := c.client.GetOffset(topic, p, sarama.OffsetNewest)
		if err := cmp.Or(firstErr, endErr); err != nil {
			return nil, err
		}
		all = append(all, backlog{partition: p, committed: at.Offset >= 0, lag: max(end-max(first, at.Offset), 0)})
	}
	return all, nil
}

// warnPatience limits how long warnOfPartialCommits delays a subscription.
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
	if missing != nil {
		c.log.WarnContext(ctx, scheme+": group has commits for only some partitions, the others begin at the oldest record",
			slog.String("topic", topic), slog.String("group", group), slog.Any("partitions", missing),
			slog.String("remedy", "if the group began with the newest records, use the transport kafka with begin_with: new; see docs/operations/groups.md"))
	}
}
