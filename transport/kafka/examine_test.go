package kafka_test

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"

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
		s.SASL, s.NoTLS = &kafka.SASLSettings{Mechanism: "plain", User: "clerk", Password: transport.NewSecret("secret")}, true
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

func TestCheckAndStartWarnOfACompactedTopic(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	for policy, want := range map[string]bool{"compact": true, "compact,delete": true, "delete": false} {
		topic := unique("t")
		if _, err := c.admin.CreateTopic(t.Context(), 1, 1, map[string]*string{"cleanup.policy": &policy}, topic); err != nil {
			t.Fatal(err)
		}
		c.awaitTopic(t, topic)
		var warnings string
		n := needs(topic)
		n.Warn = func(text string) { warnings += text }
		if err := settings(c).Examine(t.Context(), n); err != nil || strings.Contains(warnings, "is compacted") != want {
			t.Errorf("%s: got the error %v and the warnings %q", policy, err, warnings)
		}
		for role, use := range map[string]func(*kafka.Transport){
			"consumer": func(tr *kafka.Transport) { join(t, tr, topic, unique("g"), 1) },
			"producer": func(tr *kafka.Transport) { publish(t, tr, topic, keyed("a", "a1")) },
		} {
			log := new(await.Buffer)
			use(c.open(t, kafka.WithLogger(slog.New(slog.NewTextHandler(log, nil)))))
			if strings.Contains(log.String(), "topic is compacted") != want {
				t.Errorf("%s: the log of a %s is %q", policy, role, log)
			}
		}
	}
}

func TestCheckCountsTheReplicasOfATopic(t *testing.T) {
	t.Parallel()
	c := newFake(t, kfake.NumBrokers(3))
	for replicas, want := range map[int16]string{1: "only one replica", 3: "min.insync.replicas 1"} {
		topic := unique("t")
		if _, err := c.admin.CreateTopic(t.Context(), 2, replicas, nil, topic); err != nil {
			t.Fatal(err)
		}
		var warnings []string
		n := needs(topic)
		n.Warn = func(text string) { warnings = append(warnings, text) }
		if err := settings(c).Examine(t.Context(), n); err != nil || len(warnings) != 1 || !strings.Contains(warnings[0], want) {
			t.Errorf("%d replicas: got the error %v and the warnings %q, want %q", replicas, err, warnings, want)
		}
	}
}
