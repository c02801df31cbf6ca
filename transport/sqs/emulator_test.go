package sqs_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/aws-sdk-go-v2/credentials"
	awssns "github.com/aws/aws-sdk-go-v2/service/sns"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"

	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/plainbody"
	"github.com/seambus/seambus/transport/sqs"
	"github.com/seambus/seambus/transport/transporttest"
)

// endpointVariable is an environment variable with the servers to test against: name=URL, separated
// by commas.
const endpointVariable = "SEAMBUS_TEST_SQS_ENDPOINT"

// emulators returns the URLs of the servers by name, or skips the test.
func emulators(tb testing.TB) map[string]string {
	tb.Helper()
	list := testlevel.Server(tb, endpointVariable)
	servers := make(map[string]string)
	for server := range strings.SplitSeq(list, ",") {
		name, endpoint, ok := strings.Cut(server, "=")
		if !ok {
			tb.Fatalf("%s has %q, want name=URL", endpointVariable, server)
		}
		servers[name] = endpoint
	}
	return servers
}

// onEmulators runs a test against each server, in parallel with each other and with other tests.
func onEmulators(t *testing.T, test func(t *testing.T, name string, cfg aws.Config)) {
	t.Helper()
	t.Parallel()
	for name, endpoint := range emulators(t) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			connections := &http.Transport{MaxIdleConnsPerHost: 64}
			t.Cleanup(connections.CloseIdleConnections)
			cfg := emulatorConfig(endpoint, &http.Client{Transport: connections})
			cfg.Retryer = reportRetries(t)
			test(t, name, cfg)
		})
	}
}

// reportRetries returns the SDK's standard retryer, and shows the calls that it has repeated if the test
// fails. The transport does not see their errors. An emulator ignores the attempt id of a receive, so a
// repeated receive may leave a message invisible for a lease, and count one more delivery.
func reportRetries(t *testing.T) func() aws.Retryer {
	t.Helper()
	var mu sync.Mutex
	var lines []string
	t.Cleanup(func() {
		mu.Lock()
		defer mu.Unlock()
		if t.Failed() && len(lines) > 0 {
			t.Logf("the SDK repeated calls after these errors:\n%s", strings.Join(lines, "\n"))
		}
	})
	note := func(err error) {
		mu.Lock()
		defer mu.Unlock()
		lines = append(lines, time.Now().Format(time.StampMilli)+" "+err.Error())
	}
	return func() aws.Retryer { return notingRetryer{retry.NewStandard(), note} }
}

// notingRetryer calls note before each repetition of a call.
type notingRetryer struct {
	*retry.Standard
	note func(error)
}

func (r notingRetryer) RetryDelay(attempt int, err error) (time.Duration, error) {
	r.note(err)
	return r.Standard.RetryDelay(attempt, err)
}

// emulatorConfig uses plainbody, because tests also receive without the transport.
func emulatorConfig(endpoint string, client *http.Client) aws.Config {
	return aws.Config{
		HTTPClient: plainbody.Client{Next: client}, Region: "us-east-1", BaseEndpoint: &endpoint,
		Credentials: credentials.NewStaticCredentialsProvider("test", "test", ""),
	}
}

// fresh returns the name of a topic that no other test uses, also in other runs.
func fresh() string { return fmt.Sprintf("t%016x", rand.Uint64()) }

// emulatorOptions has a lease that outlasts a stall of the machine. It is not longer, because a test
// cannot end the lease of a message that a cancelled poll has received. Short leases are tested on the
// fake in virtual time, and here in make soak.
func emulatorOptions() []sqs.Option {
	lease := testlevel.Size(20*time.Second, 20*time.Second, 3*time.Second)
	return []sqs.Option{sqs.WithCreate(), sqs.WithLease(lease), sqs.WithLongPoll(time.Second)}
}

func rawQueue(t *testing.T, client *awssqs.Client, name string) *string {
	t.Helper()
	out, err := client.CreateQueue(t.Context(), &awssqs.CreateQueueInput{QueueName: &name, Attributes: map[string]string{"FifoQueue": "true"}})
	if err != nil {
		t.Fatal(err)
	}
	return out.QueueUrl
}

func TestConformanceOnEmulatorsBehindSNS(t *testing.T) {
	testlevel.Nightly(t)
	onEmulators(t, func(t *testing.T, name string, cfg aws.Config) {
		h := emulated()
		if name == ministack {
			const fault = "ministack loses binary attributes of PublishBatch (TestMinistackLosesBinaryAttributesOfABatch)"
			h.Faults = map[string]string{"bytes and headers arrive unchanged": fault}
		}
		h.Open = func(context.Context, transport.Transport) (transport.Transport, error) {
			return sqs.New(awssqs.NewFromConfig(cfg), append(emulatorOptions(), sqs.WithLogger(logTo(t)), sqs.WithFanout(awssns.NewFromConfig(cfg)))...)
		}
		transporttest.Run(t, h)
	})
}

func TestConformanceOnEmulatorsStraight(t *testing.T) {
	onEmulators(t, func(t *testing.T, name string, cfg aws.Config) {
		h := emulated()
		h.Open = func(context.Context, transport.Transport) (transport.Transport, error) {
			return newStraight(awssqs.NewFromConfig(cfg), append(emulatorOptions(), sqs.WithLogger(logTo(t)))...)
		}
		transporttest.Run(t, h)
	})
}

// logTo shows the transport's log if the test fails, for example that a lease has ended.
func logTo(t *testing.T) *slog.Logger {
	return slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
}

func emulated() transporttest.Harness {
	return transporttest.Harness{
		Unit: testlevel.Size(50*time.Millisecond, 50*time.Millisecond, 100*time.Millisecond),
		Declares: []transporttest.Feature{
			transporttest.Bytes, transporttest.Delay, transporttest.Deliveries, transporttest.Crash, transporttest.Limits,
			transporttest.Lag,
		},
		Topic: func(context.Context) (string, error) { return fresh(), nil },
		Crash: func(t transport.Transport, group string) error {
			sqs.Crash(base(t), group)
			return nil
		},
	}
}

func TestMessageLimitComesFromTheQueueOnEmulators(t *testing.T) {
	onEmulators(t, func(t *testing.T, _ string, cfg aws.Config) {
		client, topic := awssqs.NewFromConfig(cfg), fresh()
		name := topic + "_" + group + ".fifo"
		_, err := client.CreateQueue(t.Context(), &awssqs.CreateQueueInput{
			QueueName: &name, Attributes: map[string]string{"FifoQueue": "true", "MaximumMessageSize": "65536"},
		})
		if err != nil {
			t.Fatal(err)
		}
		tr, err := sqs.New(client, append(emulatorOptions(), sqs.WithSoleGroup(group))...)
		if err != nil {
			t.Fatal(err)
		}
		defer tr.Close()
		small, large := keyed("a", "a1"), keyed("b", "b1")
		small.Payload, large.Payload = bytes.Repeat([]byte("x"), 60_000), bytes.Repeat([]byte("x"), 65_536)
		err = tr.Publisher().Publish(topic, small, large)
		if failed := transport.Failed(err, 2); len(failed) != 1 || !errors.Is(failed[1], transport.ErrTooLarge) {
			t.Errorf("got %v, want the second refused for its size", err)
		}
	})
}
