package kafka_test

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/seambus/seambus/transport"
)

// An outbox pauses all topics if the broker is unavailable.
func TestRightsBelongToOneTopicAndCredentialsToAll(t *testing.T) {
	t.Parallel()
	for cause, all := range map[error]bool{
		kerr.TopicAuthorizationFailed: false, kerr.UnknownTopicID: false, kerr.SaslAuthenticationFailed: true, kerr.ClusterAuthorizationFailed: true,
	} {
		c := newFake(t)
		topic := c.mustTopic(t, 1)
		refuseProduce(c, func(int64) error { return cause })
		err := c.open(t).Publisher().Publish(topic, keyed("a", "a1"))
		if !errors.Is(err, cause) || errors.Is(err, transport.ErrUnavailable) != all || transport.Permanent(err) {
			t.Errorf("%v: got %v; want an unavailable broker: %t", cause, err, all)
		}
	}
}
