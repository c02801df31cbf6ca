package kafka

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/seambus/seambus/transport"
)

var _ transport.Retainer = (*Transport)(nil)

// Retention returns the topic's retention.ms, and -1 for a topic that is compacted or kept forever; see
// [transport.Retainer].
func (t *Transport) Retention(ctx context.Context, topic string) (time.Duration, error) {
	values := make(map[string]string)
	err := persist(ctx, unknownPatience, func() error {
		configs, err := kadm.NewClient(t.client).DescribeTopicConfigs(ctx, t.cfg.names().Topic(topic))
		for _, rc := range configs {
			err = errors.Join(err, rc.Err)
			for _, c := range rc.Configs {
				values[c.Key] = c.MaybeValue()
			}
		}
		return err
	})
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
