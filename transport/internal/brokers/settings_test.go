package brokers_test

import (
	"strings"
	"testing"

	"github.com/seambus/seambus/transport/internal/brokers"
)

type settings = map[string]string

// wantOnly fails the test unless there is one warning with want, or none if want is empty.
func wantOnly(t *testing.T, given any, warnings []string, want string) {
	t.Helper()
	if len(warnings) != min(len(want), 1) || !strings.Contains(strings.Join(warnings, ""), want) {
		t.Errorf("%v: got the warnings %q, want %q", given, warnings, want)
	}
}

func TestEachSettingOfAKafkaTopicThatDropsEventsIsNamed(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		settings          settings
		replicas, brokers int
		want              string
	}{
		{settings{"cleanup.policy": "delete", "retention.ms": "86400000", "retention.bytes": "-1", "min.insync.replicas": "2"}, 3, 3, ""},
		{settings{"retention.ms": "-1", "min.insync.replicas": "1", "unclean.leader.election.enable": "false"}, 1, 1, ""},
		{settings{"cleanup.policy": "compact", "retention.ms": "1000", "retention.bytes": "1000"}, 3, 3, "is compacted"},
		{settings{"cleanup.policy": "delete,compact"}, 3, 3, "is compacted"},
		{settings{"retention.ms": "86399999"}, 3, 3, "retention.ms 86399999"},
		{settings{"retention.bytes": "1000"}, 3, 3, "retention.bytes 1000"},
		{settings{"min.insync.replicas": "1"}, 2, 3, "min.insync.replicas 1"},
		{settings{"min.insync.replicas": "1"}, 1, 2, "only one replica"},
		{settings{"unclean.leader.election.enable": "true"}, 3, 3, "unclean.leader.election.enable"},
	} {
		wantOnly(t, c, (&brokers.KafkaTopic{Settings: c.settings, Replicas: c.replicas, Brokers: c.brokers}).Warnings(), c.want)
	}
}

func TestEachAttributeOfAQueueThatDropsEventsIsNamed(t *testing.T) {
	t.Parallel()
	for want, attrs := range map[string]settings{
		"":                          {"MessageRetentionPeriod": "1209600", "DelaySeconds": "0", "ContentBasedDeduplication": "false"},
		"MessageRetentionPeriod":    {"MessageRetentionPeriod": "1209599"},
		"DelaySeconds":              {"DelaySeconds": "1"},
		"ContentBasedDeduplication": {"ContentBasedDeduplication": "true"},
	} {
		wantOnly(t, attrs, brokers.SQSWarnings("q", attrs), want)
	}
}
