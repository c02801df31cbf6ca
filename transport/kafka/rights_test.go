package kafka_test

import (
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
)

// rightOfRequest is the right that Kafka demands for each request of the transport. Read and Write
// imply Describe. A new request needs a line here, and its right a row in docs/reference/kafka.md.
var rightOfRequest = map[kmsg.Key]string{
	kmsg.ApiVersions: "", kmsg.SASLHandshake: "", kmsg.SASLAuthenticate: "", kmsg.GetTelemetrySubscriptions: "", kmsg.PushTelemetry: "",
	kmsg.Produce: "Write topics", kmsg.InitProducerID: "Write topics", kmsg.CreateTopics: "Create topics", kmsg.DescribeConfigs: "DescribeConfigs topics",
	kmsg.Metadata: "Read topics", kmsg.Fetch: "Read topics", kmsg.ListOffsets: "Read topics", kmsg.OffsetForLeaderEpoch: "Read topics",
	kmsg.FindCoordinator: "Read groups", kmsg.DescribeGroups: "Read groups", kmsg.JoinGroup: "Read groups", kmsg.SyncGroup: "Read groups",
	kmsg.Heartbeat: "Read groups", kmsg.LeaveGroup: "Read groups", kmsg.OffsetFetch: "Read groups", kmsg.OffsetCommit: "Read groups",
}

type sentRequests struct{ sync.Map }

func (s *sentRequests) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	s.Store(kmsg.Key(key), true)
}

func asClerk(c *secured) *kafka.Settings {
	s := settings(&cluster{brokers: c.guarded})
	s.SASL, s.NoTLS = &kafka.SASLSettings{Mechanism: "plain", User: "clerk", Password: transport.NewSecret("secret")}, true
	return s
}

func TestTableOfRightsCoversEveryRequest(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/reference/kafka.md")
	if err != nil {
		t.Fatal(err)
	}
	eachSecured(t, func(t *testing.T, c *secured) {
		name := c.mustTopic(t, 1) + "-new"
		documented := map[string]bool{"": true}
		for _, row := range regexp.MustCompile("(?m)^\\| `([A-Z]\\w+)` \\| (topics|groups) ").FindAllStringSubmatch(string(page), -1) {
			op, err := kmsg.ParseACLOperation(row[1])
			if err != nil {
				t.Fatal(err)
			}
			rule := kadm.NewACLs().Topics(name)
			if row[2] == "groups" {
				rule = kadm.NewACLs().Groups(name)
			}
			c.allow(t, rule.Operations(op))
			documented[row[1]+" "+row[2]] = true
		}
		s, sent, n := asClerk(c), new(sentRequests), needs(name)
		s.Create, s.ClientOptions = &kafka.TopicSettings{Partitions: 1}, []kgo.Opt{kgo.WithHooks(sent)}
		opened, err := s.Open(t.Context(), n)
		if err != nil {
			t.Fatal(err)
		}
		tr := opened.(*kafka.Transport)
		defer tr.Close()
		publish(t, tr, name, keyed("k", "1"))
		sub, msgs := join(t, tr, name, name, 1)
		expect(t, msgs, "1").Ack()
		sub.Close()
		await.Success(t, "the lag is known", func() error { _, err := tr.Lag(t.Context(), name, name); return err })
		if _, err := tr.Retention(t.Context(), name); err != nil {
			t.Error(err)
		}
		n.Subscriptions = []transport.Subscription{{Topic: name, Group: name}}
		n.Warn = func(text string) {
			if strings.Contains(text, "unknown") {
				t.Error(text)
			}
		}
		if err := s.Examine(t.Context(), n); err != nil {
			t.Error(err)
		}
		for key := range sent.Range {
			if right, known := rightOfRequest[key.(kmsg.Key)]; !known || !documented[right] {
				t.Errorf("the right for the request %s is not documented", key.(kmsg.Key).Name())
			}
		}
	})
}

func TestExamineSaysThatHiddenLimitsAreUnknown(t *testing.T) {
	t.Parallel()
	eachSecured(t, func(t *testing.T, c *secured) {
		topic := c.mustTopic(t, 1)
		c.allow(t, kadm.NewACLs().Topics(topic).Operations(kadm.OpWrite))
		var warnings sync.Map
		n := needs(topic)
		n.Warn = func(text string) {
			warnings.Store(strings.Contains(text, "DescribeConfigs") && strings.Contains(text, "size limit, retention and compaction"), text)
		}
		err := asClerk(c).Examine(t.Context(), n)
		if _, warned := warnings.Load(true); err != nil || !warned {
			t.Errorf("want only a warning, got %t and %v", warned, err)
		}
	})
}
