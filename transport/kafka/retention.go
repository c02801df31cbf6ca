package kafka

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/seambus/seambus/transport"
)

var _ transport.Retainer = (*kafkaTransport)(nil)

// Retention returns the topic's retention.ms, and -1 if it has no time limit; see [transport.Retainer].
// A topic that is only compacted has none, but it keeps only the last record of each key.
func (t *kafkaTransport) Retention(ctx context.Context, topic string) (time.Duration, error) {
	values, err := t.topics.awaitTopicSettings(ctx, t.cfg.names().Topic(topic))
	if err != nil {
		return 0, fmt.Errorf("kafka: retention of topic %q: %w", topic, classify(err))
	}
	if !strings.Contains(values["cleanup.policy"], "delete") && values["cleanup.policy"] != "" {
		return -1, nil
	}
	ms, err := strconv.ParseInt(values["retention.ms"], 10, 64)
	if err != nil {
		return 0, fmt.Errorf("kafka: retention.ms of topic %q is %.40q", topic, values["retention.ms"])
	}
	if ms < 0 || ms > int64(1<<63-1)/int64(time.Millisecond) {
		return -1, nil
	}
	return time.Duration(ms) * time.Millisecond, nil
}
