//go:build nightly

package foreign

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	_ "modernc.org/sqlite"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport/sqs"
)

type itemPriced struct {
	Item    string `json:"item"`
	Version uint64 `json:"version"`
}

func (itemPriced) EventType() string          { return "item.priced" }
func (itemPriced) SchemaVersion() string      { return "2" }
func (e itemPriced) PartitionKey() string     { return e.Item }
func (e itemPriced) AggregateVersion() uint64 { return e.Version }

var prices = event.NewTopic("prices", itemPriced{})

// sqsScene is an emulator of SQS, and a directory with the clients for Node.
type sqsScene struct{ endpoint, dir string }

func TestClientsForNodeOnSQS(t *testing.T) {
	t.Parallel()
	s := sqsScene{testlevel.Server(t, "SEAMBUS_SQS_ENDPOINT"), t.TempDir()}
	if err := os.CopyFS(s.dir, os.DirFS("testdata/sqs")); err != nil {
		t.Fatal(err)
	}
	s.run(t, "npm", "install", "--no-audit", "--no-fund", "--ignore-scripts", "--loglevel=error")
	t.Run("sqs-consumer reads an event with all its headers", s.toConsumer)
	t.Run("each plain message of sqs-producer is handled in order", s.fromProducer)
}

func (s sqsScene) toConsumer(t *testing.T) {
	sent := itemPriced{"tea", 7}
	b, queue := s.serve(t, "", "", func(*bus.Bus) {})
	own := map[string]string{"type": `App\Message\ItemPriced`, "a": "1", "b": "2", "tenant": "Müller & Söhne + 100%"}
	ctx := t.Context()
	for name, value := range own {
		ctx = event.WithHeader(ctx, name, value) //nolint:fatcontext // that is how headers are added
	}
	if err := b.Publish(ctx, prices, sent); err != nil {
		t.Fatal(err)
	}
	var got struct {
		Body       itemPriced        `json:"body"`
		Attributes map[string]string `json:"attributes"`
		Headers    map[string]string `json:"headers"`
	}
	s.run(t, "node", "client.js", "receive", s.endpoint, queue)
	text, err := os.ReadFile(filepath.Join(s.dir, "got.json"))
	if err := errors.Join(err, json.Unmarshal(text, &got)); err != nil {
		t.Fatal(err)
	}
	if got.Body != sent || got.Attributes["type"] != own["type"] || got.Attributes["ce_id"] == "" || got.Attributes["ce_type"] != sent.EventType() {
		t.Errorf("got %+v", got)
	}
	own["ce_schemaversion"], own["ce_aggregateversion"], own["ce_partitionkey"] = "2", "00000000000000000007", "tea"
	for name, want := range own {
		if got.Headers[name] != want {
			t.Errorf("the header %s is %q, want %q", name, got.Headers[name], want)
		}
	}
}

func (s sqsScene) fromProducer(t *testing.T) {
	const all = 3
	decode := func(msg *message.Message) (*event.Envelope, error) {
		return &event.Envelope{
			ID: msg.UUID, Type: msg.Metadata["type"], SchemaVersion: "2", PartitionKey: msg.Metadata[sqs.MetaGroupID], Metadata: msg.Metadata, Data: msg.Payload,
		}, nil
	}
	handled := make(chan string, all)
	_, queue := s.serve(t, "deduplication_ids: unique", "prices/shop: {}", func(b *bus.Bus) {
		bus.Handle(b, prices, "shop", func(ctx context.Context, e itemPriced) error {
			env, _ := event.FromContext(ctx)
			handled <- fmt.Sprintln(env.ID, e.Item, e.Version, event.Header(ctx, "tenant"))
			return nil
		}, bus.WithDecoder(decode))
	})
	text := func(value string) any { return map[string]string{"DataType": "String", "StringValue": value} }
	var messages []any
	for n := range all {
		messages = append(messages, map[string]any{
			"id": fmt.Sprint(n), "body": fmt.Sprintf(`{"item":"tea","version":%d}`, n), "groupId": "tea", "deduplicationId": fmt.Sprint("row-", n),
			"messageAttributes": map[string]any{"type": text("item.priced"), "tenant": text("acme")},
		})
	}
	list, err := json.Marshal(messages)
	if err != nil {
		t.Fatal(err)
	}
	s.run(t, "node", "client.js", "send", s.endpoint, queue, string(list))
	for n := range all {
		if got, want := await.Receive(t, "the handler gets a message", handled), fmt.Sprintf("row-%d tea %d acme\n", n, n); got != want {
			t.Errorf("the handler gets %q, want %q", got, want)
		}
	}
}

// serve runs a service until the test ends. It returns its bus, and the name of its new queue.
func (s sqsScene) serve(t *testing.T, ofQueue, subscriptions string, register func(*bus.Bus)) (b *bus.Bus, queue string) {
	t.Helper()
	prefix := fmt.Sprintf("f%x-", rand.Uint64())
	file := fmt.Sprintf(`version: 1
service: shop
transport: {sqs: {region: us-east-1, endpoint: %q, prefix: %s, create: true, long_poll: 1s, queues: {prices/shop: {%s}}}}
databases: {main: {url: "sqlite://%s/main.db"}}
inbox: {migrate: true}
subscriptions: {%s}
`, s.endpoint, prefix, ofQueue, t.TempDir(), subscriptions)
	cfg, err := config.Parse("seambus.yaml", []byte(file), config.WithDrivers(sqs.Driver))
	if err != nil {
		t.Fatal(err)
	}
	stack, err := config.Open(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	register(stack.Bus())
	ended := make(chan error, 1)
	go func() { ended <- stack.Run(t.Context()) }()
	select {
	case <-stack.Bus().Ready():
	case err := <-ended:
		t.Fatalf("the service did not start: %v", err)
	}
	t.Cleanup(func() {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	return stack.Bus(), prefix + "prices_shop.fifo"
}

// run runs a program in the directory of the clients.
func (s sqsScene) run(t *testing.T, program string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir = s.dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", program, err, out)
	}
}
