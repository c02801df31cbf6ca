package redisdriver

import (
	"context"
	"crypto/rand"
	"testing"

	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/pubsub"
	"github.com/seambus/seambus/transport/transporttest"
)

func TestConformance(t *testing.T) {
	url := testlevel.Server(t, "SEAMBUS_TEST_REDIS_URL") // in your module, use os.Getenv
	const serial = "a subscriber gets one message at a time"
	transporttest.Run(t, transporttest.Harness{
		Declares: []transporttest.Feature{transporttest.Bytes, transporttest.Deliveries},
		Topic:    func(context.Context) (string, error) { return "test-" + rand.Text(), nil },
		Exceptions: map[string]string{
			"messages of different keys are delivered at the same time": serial,
			"concurrency is bounded":                                    serial,
		},
		Open: func(ctx context.Context, _ transport.Transport) (transport.Transport, error) {
			cfg, err := open(ctx, url)
			if err != nil {
				return nil, err
			}
			// Each subscriber reads two messages ahead. With several, chance decides which messages wait
			// behind one that a case holds. The service's tests have several.
			cfg.MaxSubscribers = 1
			return pubsub.New(cfg)
		},
	})
}
