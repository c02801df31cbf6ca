package kafka_test

import (
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
)

// Environments with different prefixes share a cluster and use the same names.
func TestPrefixKeepsEnvironmentsApart(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	const topic, group = "orders", "shipping"
	created := kafka.WithTopicCreation(kafka.TopicConfig{Partitions: 1, Replication: 1})
	one := strings.TrimPrefix(c.mustTopic(t, 1), "t") + "-" // no other test uses this prefix
	for _, env := range []string{one + "a-", one + "b-"} {
		tr := c.open(t, kafka.WithPrefix(env), created, kafka.WithRequiredTopics(topic))
		publish(t, tr, topic, keyed("k", env))
	}
	for _, env := range []string{one + "a-", one + "b-"} {
		_, msgs := join(t, c.open(t, kafka.WithPrefix(env)), topic, group, 1)
		m := expect(t, msgs, env)
		if d, ok := transport.FromContext(m.Context()); !ok || d.Topic != topic || d.Group != group {
			t.Errorf("the delivery names topic %q and group %q, want the program's own names", d.Topic, d.Group)
		}
		m.Ack()
		await.That(t, "the group is the environment's own", func() bool { return c.committed(t, env+group, env+topic, 0) == 1 })
	}
	_, err := kafka.New(t.Context(), c.brokers, kafka.WithPrefix("no such/"))
	wants(t, err, `prefix: "no such/"`)
}
