package kafka_test

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
)

// Examine must name missing rights, and topics whose size limit is too low, and must not create
// anything.
func TestExamineNamesRightsRoomAndTopics(t *testing.T) {
	t.Parallel()
	eachSecured(t, func(t *testing.T, c *secured) {
		topic := c.mustTopic(t, 1)
		group := "group-of-" + topic
		c.allow(t, kadm.NewACLs().Topics(topic).Operations(kadm.OpDescribe))
		s := kafka.Driver().(*kafka.Settings)
		s.Brokers = c.guarded
		s.SASL = &kafka.SASLSettings{Mechanism: "plain", User: "clerk", Password: transport.NewSecret("secret")}
		needs := transport.Needs{
			Subscriptions: []transport.Subscription{{Topic: topic, Group: group}}, Publishes: []string{topic}, Logger: slog.New(slog.DiscardHandler),
		}
		wants(t, s.Examine(t.Context(), needs), "may not read", "may not write", "GROUP_AUTHORIZATION_FAILED", group)
	})
	c := newCluster(t)
	topic := c.mustTopic(t, 1)
	_, err := c.admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Op: kadm.SetConfig, Name: "max.message.bytes", Value: new("5000")}}, topic)
	if err != nil {
		t.Fatal(err)
	}
	s := kafka.Driver().(*kafka.Settings)
	s.Brokers = c.brokers
	needs := transport.Needs{Publishes: []string{topic}, DeadLetters: []string{topic + "-dead"}, Logger: slog.New(slog.DiscardHandler)}
	await.That(t, "the broker has applied the topic's limit", func() bool {
		err := s.Examine(t.Context(), needs)
		return err != nil && strings.Contains(err.Error(), "5000 bytes")
	})
	wants(t, s.Examine(t.Context(), needs), topic+`" accepts batches of up to 5000 bytes`, topic+`-dead": UNKNOWN_TOPIC`)
	apart := *s
	apart.Prefix = topic[:2]
	if err := apart.Examine(t.Context(), transport.Needs{Publishes: []string{topic[2:]}, Logger: needs.Logger}); err == nil || !strings.Contains(err.Error(), topic+`" accepts`) {
		t.Errorf("with a prefix: %v, want a word about %s", err, topic)
	}
	s.Create, s.MaxMessageBytes = &kafka.TopicSettings{}, 4000
	if err := s.Examine(t.Context(), needs); err != nil {
		t.Errorf("the other topic would be created: %v", err)
	}
	if details, err := c.admin.ListTopics(t.Context()); err != nil || details.Has(topic+"-dead") {
		t.Errorf("a topic was created (%v)", err)
	}
}
