package cli

import (
	"fmt"
	"net/http"
	"os"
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
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqs"
)

func TestBridgeNamesWhatIsWrong(t *testing.T) {
	code, _, errOut := call(t, "bridge", "--topic", "Not A Topic", "--to-queue", "x.fifo")
	if code != exitUsage {
		t.Errorf("exit %d, want %d", code, exitUsage)
	}
	for _, word := range []string{"--queue", `"Not A Topic"`, "--to-queue needs --group"} {
		if !strings.Contains(errOut, word) {
			t.Errorf("lacks %q: %s", word, errOut)
		}
	}
}

func TestBridgeRunsUntilASignal(t *testing.T) {
	const all = 30
	servers := os.Getenv("SEAMBUS_TEST_SQS_ENDPOINT")
	_, endpoint, found := strings.Cut(strings.Split(servers, ",")[0], "=")
	switch {
	case testing.Short():
		t.Skip("takes a server")
	case !found && os.Getenv("CI") == "true":
		t.Fatal("no SEAMBUS_TEST_SQS_ENDPOINT: scripts/services up sqs")
	case !found:
		t.Skip("no SEAMBUS_TEST_SQS_ENDPOINT: scripts/services up sqs")
	}
	topic := fmt.Sprintf("t%x", time.Now().UnixNano()&0xffffffffff)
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
	t.Setenv("AWS_ACCESS_KEY_ID", "test")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "test")
	cmd, out := start(t, "bridge", "--queue", topic+"_from.fifo", "--topic", topic, "--endpoint", endpoint, "--region", "us-east-1", "--lease", "5s")
	seen := make(map[string]bool)
	for len(seen) < all {
		select {
		case m := <-msgs:
			seen[m.UUID] = true
			m.Ack()
		case <-time.After(time.Minute):
			t.Fatalf("%d of %d came; it said %s", len(seen), all, out)
		}
	}
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil || !strings.Contains(out.String(), fmt.Sprintf("moved %d messages", all)) {
		t.Errorf("ended with %v, said %s", err, out)
	}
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
