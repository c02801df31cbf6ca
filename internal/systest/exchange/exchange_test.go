// Package exchange tests that programs of the last release and of this version work together.
package exchange_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/sqs"
)

// orderPlacedV1 is the event of the old program. orderPlaced is its new version. It keeps the old
// field and the major version, because deployed consumers dead-letter a higher one.
type (
	orderPlacedV1 struct {
		OrderID string `json:"orderId"`
		Euros   int64  `json:"euros"`
	}
	orderPlaced struct {
		OrderID string `json:"orderId"`
		Euros   int64  `json:"euros"`
		Cents   int64  `json:"cents"`
	}
)

func (orderPlacedV1) EventType() string      { return "order.placed" }
func (e orderPlacedV1) PartitionKey() string { return e.OrderID }
func (orderPlaced) EventType() string        { return "order.placed" }
func (e orderPlaced) PartitionKey() string   { return e.OrderID }
func (orderPlaced) SchemaVersion() string    { return "1.1" }

var upgrade = event.Upgrade(func(old orderPlacedV1) orderPlaced { return orderPlaced{old.OrderID, old.Euros, 100 * old.Euros} })

// An event type gets a new schema version while an old and a new program are running. Each program
// handles the events of both.
func TestReleasedProgramExchangesEventsWithThisVersion(t *testing.T) {
	testlevel.All(t)
	t.Parallel()
	old := buildRelease(t, "release")
	for name, line := range map[string]string{
		"kafka": "kafka://${env:SEAMBUS_KAFKA_BROKERS}?create.partitions=2",
		"sqs":   "sqs://eu-west-1?endpoint=${env:SEAMBUS_SQS_ENDPOINT}&fanout=sns&create=true&long_poll=1s",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testlevel.Server(t, map[string]string{"kafka": "SEAMBUS_KAFKA_BROKERS", "sqs": "SEAMBUS_SQS_ENDPOINT"}[name])
			exchange(t, old, line)
		})
	}
}

func exchange(t *testing.T, old, transport string) {
	ctx, stop := context.WithTimeout(t.Context(), 5*time.Minute) // ends the old program if it hangs
	defer stop()
	topic := "exchange-" + strconv.FormatUint(rand.Uint64(), 36)
	file := func(group string) string {
		path := filepath.Join(t.TempDir(), group+".yaml")
		text := fmt.Sprintf("version: 1\ntransport: %s\ninbox: none\nsubscriptions:\n  %s/%s: {}\n", transport, topic, group)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}

	program := exec.CommandContext(ctx, old, file("old"), topic)
	program.Stderr = os.Stderr
	in, err := program.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := program.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := program.Start(); err != nil {
		t.Fatal(err)
	}
	printed := bufio.NewScanner(out)
	wantLines(t, printed, "ready")

	orders := event.NewTopic(topic, orderPlaced{}).WithUpgrades(upgrade)
	handled := make(chan orderPlaced, 10)
	b, end := open(t, ctx, file("new"), func(b *bus.Bus) {
		bus.Handle(b, orders, "new", func(_ context.Context, e orderPlaced) error { handled <- e; return nil })
	})
	if _, err := io.WriteString(in, "order-of-old\n"); err != nil {
		t.Fatal(err)
	}
	if err := b.Publish(ctx, orders, orderPlaced{"order-of-new", 7, 700}); err != nil {
		t.Fatal(err)
	}

	wantLines(t, printed, "order-of-new costs 7 euros", "order-of-old costs 5 euros")
	want := []orderPlaced{{"order-of-new", 7, 700}, {"order-of-old", 5, 500}}
	for range want {
		select {
		case e := <-handled:
			if !slices.Contains(want, e) {
				t.Errorf("the new program handled %+v", e)
			}
		case <-ctx.Done():
			t.Fatal("the new program did not handle everything")
		}
	}
	end()
	_ = in.Close()
	if err := program.Wait(); err != nil {
		t.Errorf("the old program: %v", err)
	}
}

// open runs a bus of this version until end is called.
func open(t *testing.T, ctx context.Context, file string, register func(*bus.Bus)) (b *bus.Bus, end func()) {
	t.Helper()
	cfg, err := config.Load(file, config.WithDrivers(kafka.Driver, sqs.Driver))
	if err != nil {
		t.Fatal(err)
	}
	stack, err := config.Open(ctx, cfg)
	if err != nil {
		t.Fatal(err)
	}
	register(stack.Bus())
	ended := make(chan error, 1)
	running, stop := context.WithCancel(ctx)
	go func() { ended <- stack.Run(running) }()
	select {
	case <-stack.Bus().Ready():
	case err := <-ended:
		t.Fatalf("the new program did not start: %v", err)
	}
	return stack.Bus(), func() {
		stop()
		if err := <-ended; err != nil {
			t.Errorf("the new program: %v", err)
		}
	}
}

// wantLines reads len(want) lines and compares them, sorted, with want.
func wantLines(t *testing.T, lines *bufio.Scanner, want ...string) {
	t.Helper()
	var got []string
	for len(got) < len(want) && lines.Scan() {
		got = append(got, lines.Text())
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Fatalf("the program printed %q, want %q", got, want)
	}
}
