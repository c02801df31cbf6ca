package experiments

import (
	"context"
	"errors"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
)

const (
	sqsVariable = "SEAMBUS_TEST_SQS_ENDPOINT"
	sqsEmulator = "fauxqs"
	sqsGroups   = 50
	sqsCallCost = 5 * time.Millisecond
)

func sqsEndToEnd() frame.Experiment {
	return frame.Experiment{
		Name:     "sqs",
		Question: "How fast do events pass through an SQS FIFO queue, and how many calls does one event need?",
		How: "Events with 50 message groups are published, 50 per call of Publish, and each is handled in 2 ms. The " +
			"queue is on the emulator fauxqs, and each call takes 5 ms longer. All HTTP calls from the first publish " +
			"to the last ack are counted, because AWS charges for them: at $0.50 per million FIFO calls, 0.4 calls " +
			"per event cost $0.20 per million events, and 2 calls cost $1.00. The emulator is not AWS, so use only " +
			"the ratio. watermill-aws gets group and deduplication ids from its own hook, because otherwise it could " +
			"not use FIFO queues, and only two attributes. It has 16 subscriptions that receive up to ten messages per call, and " +
			"publishes the 50 events from 50 goroutines, because it has no calls for batches. It gets fewer events. Sometimes a " +
			"response of the emulator is lost, on either side. Its messages then arrive after the lease of 30 s, " +
			"because the emulator does not support the id with which SQS repeats a response. Such a round has the " +
			"lowest rate.",
		Needs:  []string{frame.SQS},
		Metric: frame.Rate,
		Cases: func(size frame.Size) []frame.Case {
			return []frame.Case{{Name: "50 groups, 2 ms handler", Sides: []frame.Side{
				{Name: "seambus", Run: sqsRun(frame.Of(size, 100, 1000, 5000), sqsSeambus)},
				{Name: "watermill-aws", Run: sqsRun(frame.Of(size, 50, 200, 500, 2000), sqsWatermill)},
			}}}
		},
	}
}

// slowNetwork counts calls and adds the delay of a network.
type slowNetwork struct {
	http.RoundTripper
	calls atomic.Int64
}

// RoundTrip delays the call.
func (s *slowNetwork) RoundTrip(r *http.Request) (*http.Response, error) {
	s.calls.Add(1)
	time.Sleep(sqsCallCost)
	return s.RoundTripper.RoundTrip(r)
}

// sqsPair is a publisher and a subscriber of the same queue.
type sqsPair struct {
	publish func(msgs []*message.Message) error
	msgs    []<-chan *message.Message
	end     func() error
}

func sqsRun(n int, connect func(ctx context.Context, cfg aws.Config) (*sqsPair, error)) run {
	return func(ctx context.Context) (frame.Sample, error) {
		inner := &http.Transport{MaxIdleConnsPerHost: 128}
		defer inner.CloseIdleConnections()
		network := &slowNetwork{RoundTripper: inner}
		pair, err := connect(ctx, sqsConfig(&http.Client{Transport: network}))
		if err != nil {
			return nil, err
		}
		l := stand.NewLedger(sqsGroups, n)
		for _, received := range pair.msgs {
			go func() {
				for m := range received {
					go func() {
						time.Sleep(handlerTime)
						l.See(m.UUID)
						m.Ack()
					}()
				}
			}()
		}
		msgs, err := stand.Messages(notes, 0, n, sqsGroups)
		if err != nil {
			return nil, errors.Join(err, pair.end())
		}
		network.calls.Store(0)
		meter := frame.Start()
		for from := 0; from < n && err == nil; from += sqsGroups {
			err = pair.publish(msgs[from:min(n, from+sqsGroups)])
		}
		err = errors.Join(err, l.Await(ctx))
		sample := meter.Stop(n)
		sample[frame.Calls] = float64(network.calls.Load()) / float64(n)
		sample["repeated"] = float64(l.Repeated())
		return sample, errors.Join(err, pair.end(), l.CheckAll())
	}
}

func sqsConfig(client *http.Client) aws.Config {
	cfg := aws.Config{
		HTTPClient: client, Region: "us-east-1", Credentials: credentials.NewStaticCredentialsProvider("test", "test", ""),
	}
	for server := range strings.SplitSeq(os.Getenv(sqsVariable), ",") {
		if name, endpoint, _ := strings.Cut(server, "="); name == sqsEmulator {
			cfg.BaseEndpoint = &endpoint
		}
	}
	return cfg
}
