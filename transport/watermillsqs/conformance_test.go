package watermillsqs_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"

	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/wmtest"
	"github.com/seambus/seambus/transport/transporttest"
	"github.com/seambus/seambus/transport/watermillsqs"
)

// emulator returns the configuration for fauxqs, which locks message groups as SQS does.
func emulator(t *testing.T, network *wmtest.Network) aws.Config {
	_, list, ok := strings.Cut(testlevel.Server(t, "SEAMBUS_TEST_SQS_ENDPOINT"), "fauxqs=")
	if !ok {
		t.Fatal("SEAMBUS_TEST_SQS_ENDPOINT does not name fauxqs")
	}
	endpoint, _, _ := strings.Cut(list, ",")
	t.Cleanup(network.Cut)
	return aws.Config{
		Region: "us-east-1", BaseEndpoint: &endpoint, Credentials: credentials.NewStaticCredentialsProvider("test", "test", ""),
		HTTPClient: &http.Client{Transport: &http.Transport{Dial: network.Dial, MaxIdleConnsPerHost: 64}},
	}
}

func settings(cfg aws.Config) *watermillsqs.Settings {
	s := watermillsqs.Driver().(*watermillsqs.Settings)
	s.Client, s.Prefix, s.Create = awssqs.NewFromConfig(cfg), wmtest.Prefix(), true
	s.LongPoll = time.Second
	return s
}

var features = []transporttest.Feature{
	transporttest.Bytes, transporttest.Delay, transporttest.Deliveries, transporttest.Crash, transporttest.Limits, transporttest.Lag,
}

// The suite holds a message for 60 units, which here is longer than a lease.
func TestConformanceInVirtualTime(t *testing.T) {
	t.Parallel()
	type connection struct {
		queue *fakeSQS
		cut   atomic.Bool
	}
	var connections sync.Map // by transport
	transporttest.Run(t, transporttest.Harness{
		Bubble: true, Unit: time.Second, Declares: features,
		Open: func(ctx context.Context, first transport.Transport) (transport.Transport, error) {
			c := &connection{queue: newFakeSQS()}
			if other, ok := connections.Load(first); ok {
				c.queue = other.(*connection).queue
			}
			s := settingsOn(func(ctx context.Context, input any) (any, error) {
				if c.cut.Load() {
					return nil, errors.New("the network is cut")
				}
				return c.queue.answer(ctx, input)
			})
			s.MessageBytes = 256 << 10
			tr, err := s.Open(ctx, transport.Needs{})
			connections.Store(tr, c)
			return tr, err
		},
		Crash: func(tr transport.Transport, _ string) error {
			c, _ := connections.Load(tr)
			c.(*connection).cut.Store(true)
			return nil
		},
	})
}

func TestConformance(t *testing.T) {
	t.Parallel()
	prefix := settings(emulator(t, new(wmtest.Network))).Prefix
	var networks sync.Map // by transport
	transporttest.Run(t, transporttest.Harness{
		Patience: wmtest.Patience, Declares: features,
		Open: func(ctx context.Context, _ transport.Transport) (transport.Transport, error) {
			network := new(wmtest.Network)
			s := settings(emulator(t, network))
			s.Prefix, s.MessageBytes = prefix, 256<<10
			s.Lease = 20 * time.Second // outlasts a pause of the process; some cases wait for its end
			tr, err := s.Open(ctx, transport.Needs{})
			networks.Store(tr, network)
			return tr, err
		},
		Crash: func(tr transport.Transport, _ string) error {
			network, _ := networks.Load(tr)
			network.(*wmtest.Network).Cut()
			return nil
		},
	})
}
