package sqs_test

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awssns "github.com/aws/aws-sdk-go-v2/service/sns"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	sqstypes "github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqs"
)

// bridgeProcess is an environment variable. A process of the test binary that has it runs a bridge.
// Its value is emulator, endpoint, queue and topic.
const bridgeProcess = "SEAMBUS_TEST_BRIDGE"

func TestBridgeProcess(t *testing.T) {
	words := strings.Fields(os.Getenv(bridgeProcess))
	if len(words) != 4 {
		t.Skip("this is the process that TestBridgeOnEmulators kills")
	}
	cfg := emulatorConfig(words[1], &http.Client{Transport: new(stopsDeleting)})
	tr := onServer(t, cfg)
	_, err := tr.Bridge(t.Context(), sqs.Queue{Name: words[2], DeduplicationIDs: "unique"}, words[3])
	t.Fatal("ended:", err)
}

// stopsDeleting lets two calls delete messages. It prints stoppedLine for each later one, and does not
// send it. So the process is killed while it has published messages that are still in the source.
type stopsDeleting struct{ calls atomic.Int64 }

const stoppedLine = "a delete waits"

func (s *stopsDeleting) RoundTrip(r *http.Request) (*http.Response, error) {
	if strings.HasSuffix(r.Header.Get("X-Amz-Target"), ".DeleteMessageBatch") && s.calls.Add(1) > 2 {
		fmt.Println(stoppedLine)
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	return http.DefaultTransport.RoundTrip(r)
}

func onServer(t *testing.T, cfg aws.Config, opts ...sqs.Option) *sqs.Transport {
	t.Helper()
	opts = append(opts, sqs.WithFanout(awssns.NewFromConfig(cfg)))
	tr, err := sqs.New(awssqs.NewFromConfig(cfg), append(emulatorOptions(), opts...)...)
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

// One bridge is ended by kill -9 before it has moved all messages. Two others move the rest.
func TestBridgeOnEmulators(t *testing.T) {
	testlevel.Nightly(t)
	onEmulators(t, func(t *testing.T, name string, cfg aws.Config) {
		orders, each := testlevel.Size(6, 6, 12), 8
		client := awssqs.NewFromConfig(cfg)
		to, from := fresh(), fresh()+".fifo"
		tr := onServer(t, cfg)
		for _, g := range []string{"one", "two"} {
			sub, err := tr.Subscriber(transport.SubscriberConfig{Group: g})
			if err != nil {
				t.Fatal(err)
			}
			if err := sub.(*sqs.Subscriber).SubscribeInitialize(to); err != nil {
				t.Fatal(err)
			}
		}
		url := rawQueue(t, client, from)
		for n := range each {
			for order := range orders {
				phpEvent(t, client, url, order, n)
			}
		}
		killedInTheMiddle(t, client, url, name+" "+*cfg.BaseEndpoint+" "+from+" "+to, orders*each)
		moving := []*sqs.Transport{tr, onServer(t, cfg)}
		ended := make(chan error, len(moving))
		for _, m := range moving {
			go func() {
				_, err := m.Bridge(t.Context(), sqs.Queue{Name: from, DeduplicationIDs: "unique"}, to)
				ended <- err
			}()
		}
		await.That(t, "the source is empty", func() bool { return rawLeft(t, client, url) == 0 })
		for _, g := range []string{"one", "two"} {
			got := handled(t, tr, to, g, orders*each)
			inOrder(t, g, got, orders, each)
		}
		for _, m := range moving {
			if err := m.Close(); err != nil {
				t.Error(err)
			}
			if err := <-ended; err != nil {
				t.Error(err)
			}
		}
	})
}

func killedInTheMiddle(t *testing.T, client *awssqs.Client, url *string, words string, all int) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestBridgeProcess$")
	cmd.Env = append(os.Environ(), bridgeProcess+"="+words)
	var printed await.Buffer
	cmd.Stdout = &printed
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	await.That(t, "some are moved", func() bool {
		return strings.Contains(printed.String(), stoppedLine) && rawLeft(t, client, url) < all
	})
	if err := cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = cmd.Wait()
	if left := rawLeft(t, client, url); left == 0 || left >= all {
		t.Fatalf("%d left of %d: it was not killed in the middle", left, all)
	}
}

// handled returns the deduplication ids of a group's messages in the order of their arrival. It waits for n
// messages, and then 1 s for surplus ones.
func handled(t *testing.T, tr *sqs.Transport, topic, group string, n int) []string {
	t.Helper()
	msgs := joinAs(t, tr, topic, group)
	var got []string
	seen := make(map[string]bool)
	for patience := time.Minute; ; patience = time.Minute {
		if len(got) >= n {
			patience = time.Second
		}
		m := receive(msgs, patience)
		if m == nil {
			return got
		}
		id := m.Metadata[sqs.MetaDedupID]
		if m.UUID != id || seen[m.UUID] {
			t.Errorf("%s has the event id %s, or comes twice", id, m.UUID)
		}
		got, seen[m.UUID] = append(got, id), true
		if want := fmt.Sprintf(`"eventId":%q`, id); !strings.Contains(string(m.Payload), want) || !strings.HasPrefix(id, transport.Key(m)+"-") {
			t.Errorf("%s of %q has the body %s", id, transport.Key(m), m.Payload)
		}
		m.Ack()
	}
}

// rawLeft returns the number of messages in a queue, including invisible ones.
func rawLeft(t *testing.T, client *awssqs.Client, url *string) int {
	t.Helper()
	out, err := client.GetQueueAttributes(t.Context(), &awssqs.GetQueueAttributesInput{
		QueueUrl: url, AttributeNames: []sqstypes.QueueAttributeName{"ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible"},
	})
	if err != nil {
		t.Fatal(err)
	}
	n := 0
	for _, text := range out.Attributes {
		part, err := strconv.Atoi(text)
		if err != nil {
			t.Fatal(err)
		}
		n += part
	}
	return n
}
