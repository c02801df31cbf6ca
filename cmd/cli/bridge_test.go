package cli

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	awssns "github.com/aws/aws-sdk-go-v2/service/sns"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqs"
)

func TestBridgeNamesWhatIsWrong(t *testing.T) {
	code, _, errOut := call(t, "bridge", "--topic", "Not A Topic", "--to-queue", "x.fifo")
	if code != exitUsage {
		t.Errorf("exit %d, want %d", code, exitUsage)
	}
	for _, word := range []string{"--queue", `"Not A Topic"`, "--to-queue requires --group"} {
		if !strings.Contains(errOut, word) {
			t.Errorf("lacks %q: %s", word, errOut)
		}
	}
}

func TestBridgeNeedsAChoiceOfIDsForAFIFOQueue(t *testing.T) {
	code, _, errOut := call(t, "bridge", "--queue", "php.fifo", "--topic", "Not A Topic")
	if code != exitUsage || !strings.Contains(errOut, `--deduplication-ids is "", want unique`) {
		t.Errorf("exit %d: %s", code, errOut)
	}
}

func TestBridgeRunsUntilASignal(t *testing.T) {
	t.Parallel()
	const all = 30
	endpoint := sqsEndpoint(t)
	topic := fmt.Sprintf("t%016x", rand.Uint64())
	source, target := straight(t, endpoint, topic, "from"), fannedOut(t, endpoint)
	sub, err := target.Subscriber(transport.SubscriberConfig{Group: "billing"})
	if err != nil {
		t.Fatal(err)
	}
	msgs, err := sub.Subscribe(t.Context(), topic)
	if err != nil {
		t.Fatal(err)
	}
	var sent []*message.Message
	for i := range all {
		env := &event.Envelope{ID: fmt.Sprint(i), Source: "test", Type: "order.placed", PartitionKey: fmt.Sprint(i % 3), Data: []byte("{}")}
		sent = append(sent, env.Message())
	}
	if err := source.Publisher().Publish(topic, sent...); err != nil {
		t.Fatal(err)
	}
	cmd, out := start(t, "bridge", "--queue", topic+"_from.fifo", "--topic", topic, "--endpoint", endpoint, "--region", "us-east-1", "--lease", "10m",
		"--deduplication-ids", "unique")
	seen := make(map[string]bool)
	for len(seen) < all {
		m := await.Receive(t, fmt.Sprintf("message %d of %d comes", len(seen)+1, all), msgs)
		seen[m.UUID] = true
		m.Ack()
	}
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil || !strings.Contains(out.String(), fmt.Sprintf("moved %d messages", all)) {
		t.Errorf("ended with %v, said %s", err, out)
	}
}

// sqsEndpoint returns the URL of the first emulator.
func sqsEndpoint(t *testing.T) string {
	t.Helper()
	first, _, _ := strings.Cut(testlevel.Server(t, "SEAMBUS_TEST_SQS_ENDPOINT"), ",")
	_, endpoint, _ := strings.Cut(first, "=")
	return endpoint
}

func straight(t *testing.T, endpoint, topic, group string) *sqs.Transport {
	t.Helper()
	return transportAt(t, endpoint, sqs.WithQueue(topic, group, sqs.Queue{}))
}

func fannedOut(t *testing.T, endpoint string) *sqs.Transport {
	t.Helper()
	return transportAt(t, endpoint, sqs.WithFanout(awssns.NewFromConfig(server(t, endpoint))))
}

func transportAt(t *testing.T, endpoint string, opts ...sqs.Option) *sqs.Transport {
	t.Helper()
	tr, err := sqs.New(awssqs.NewFromConfig(server(t, endpoint)), append(opts, sqs.WithCreate(), sqs.WithLongPoll(time.Second))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := tr.Close(); err != nil {
			t.Error(err)
		}
	})
	return tr
}

func server(t *testing.T, endpoint string) aws.Config {
	t.Helper()
	connections := new(http.Transport)
	t.Cleanup(connections.CloseIdleConnections)
	return aws.Config{
		HTTPClient: &http.Client{Transport: connections}, Region: "us-east-1", BaseEndpoint: &endpoint,
		Credentials: credentials.NewStaticCredentialsProvider("test", "test", ""),
	}
}
