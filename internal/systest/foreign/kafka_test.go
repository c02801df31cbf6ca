//go:build nightly

package foreign

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport/kafka"
)

// kcat is the command line of librdkafka, on which the clients for PHP, Python and Node are built.
type kcat struct{ program, broker, topic string }

func (k kcat) run(t *testing.T, input string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), k.program, append([]string{"-b", k.broker, "-t", k.topic}, args...)...)
	cmd.Stdin, cmd.Stderr = strings.NewReader(input), t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	return string(out)
}

func TestLibrdkafkaAndSeambusShareATopic(t *testing.T) {
	t.Parallel()
	prefix := fmt.Sprintf("foreign%x-", rand.Uint64())
	other := kcat{testlevel.Server(t, "SEAMBUS_KCAT"), testlevel.Server(t, "SEAMBUS_KAFKA_BROKERS"), prefix + "prices"}
	handled := make(chan string, 100)
	b := serveOnKafka(t, other.broker, prefix, func(ctx context.Context, e itemPriced) error {
		handled <- fmt.Sprint(event.Header(ctx, "tenant"), " ", e.Item, " ", e.Version)
		return nil
	})

	// The version is only in the body, and version 2 comes too late.
	items := []string{"tea", "rice", "salt", "milk", "figs", "oats"}
	var input strings.Builder
	var want, got []string
	for _, item := range items {
		for _, version := range []int{3, 2, 4} {
			fmt.Fprintf(&input, "%s|{\"item\":%q,\"version\":%d}\n", item, item, version)
		}
		want = append(want, "theirs "+item+" 3", "theirs "+item+" 4", "ours "+item+" 5")
	}
	other.run(t, input.String(), "-P", "-K", "|", "-H", "ce_type=item.priced", "-H", "tenant=theirs")
	for _, item := range items {
		if err := b.Publish(event.WithHeader(t.Context(), "tenant", "ours"), prices, itemPriced{item, 5}); err != nil {
			t.Fatal(err)
		}
	}
	for range want {
		got = append(got, await.Receive(t, "an event", handled))
	}
	place := func(line string) int { return slices.Index(items, strings.Fields(line)[1]) }
	if slices.SortStableFunc(got, func(a, b string) int { return place(a) - place(b) }); !slices.Equal(got, want) {
		t.Errorf("the handler got %q, want %q", got, want)
	}

	partitions, ours := map[string]int{}, 0
	for line := range strings.Lines(other.run(t, "", "-C", "-e", "-q", "-J")) {
		var r struct {
			Partition int      `json:"partition"`
			Key       string   `json:"key"`
			Headers   []string `json:"headers"`
			Payload   string   `json:"payload"`
		}
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			t.Fatal(err)
		}
		if first, seen := partitions[r.Key]; seen && first != r.Partition {
			t.Errorf("key %s is in the partitions %d and %d", r.Key, first, r.Partition)
		}
		partitions[r.Key] = r.Partition
		if slices.Contains(r.Headers, "ours") && slices.Contains(r.Headers, "item.priced") && r.Payload == fmt.Sprintf(`{"item":%q,"version":5}`, r.Key) {
			ours++
		}
	}
	if ours != len(items) {
		t.Errorf("librdkafka reads %d of our events with their headers, want %d", ours, len(items))
	}
}

func serveOnKafka(t *testing.T, broker, prefix string, handle func(context.Context, itemPriced) error) *bus.Bus {
	t.Helper()
	cfg, err := config.Parse("seambus.yaml", fmt.Appendf(nil, `{version: 1, databases: {main: {url: "sqlite://%s/main.db"}}, inbox: {migrate: true},
transport: {kafka: {brokers: [%q], prefix: %s, partitioner: librdkafka, create: {partitions: 12}}}}`, t.TempDir(), broker, prefix), config.WithDrivers(kafka.Driver))
	if err != nil {
		t.Fatal(err)
	}
	stack, err := config.Open(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	bus.Handle(stack.Bus(), prices, "shop", handle)
	ended := make(chan error, 1)
	go func() { ended <- stack.Run(t.Context()) }()
	t.Cleanup(func() {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	await.Receive(t, "the bus is ready", stack.Bus().Ready())
	return stack.Bus()
}
