package kafka_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/partition"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
)

type placed struct {
	Order string `json:"order"`
}

func (placed) EventType() string      { return "order.placed" }
func (e placed) PartitionKey() string { return e.Order }

// running is a bus that runs until the test ends.
func running(t *testing.T, tr transport.Transport, topic *event.Topic, group string, handle func(context.Context, placed) error) *bus.Bus {
	t.Helper()
	b, err := bus.New(tr, bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 3, InitialDelay: time.Millisecond, MaxDelay: 10 * time.Millisecond}))
	if err != nil {
		t.Fatal(err)
	}
	bus.Handle(b, topic, group, handle)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- b.Run(ctx) }()
	select {
	case <-b.Ready():
	case err := <-done:
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return b
}

// names creates a topic and its dead-letter topic, with names that no other test uses. The group
// has the topic's name.
func (c *cluster) names(t *testing.T) (topic *event.Topic, dead string) {
	t.Helper()
	name := unique("orders-")
	dead = name + "_" + name + "_dead"
	for _, n := range []string{name, dead} {
		if resp, err := c.admin.CreateTopic(t.Context(), 1, 1, nil, n); err != nil || resp.Err != nil {
			t.Fatal(err, resp.Err)
		}
		c.awaitTopic(t, n)
	}
	return event.NewTopic(name, placed{}), dead
}

// A record that cannot be decoded becomes a dead letter with its bytes and its key. The records
// before and after it are handled, and the group does not rebalance.
func TestUndecodableRecordsCauseNoRebalance(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	topic, dead := c.names(t)
	tr := c.open(t, kafka.WithRequiredTopics(dead))
	handled := make(chan string, 10)
	b := running(t, tr, topic, topic.Name(), func(_ context.Context, e placed) error {
		handled <- e.Order
		return nil
	})
	if err := b.Publish(t.Context(), topic, placed{"good-1"}); err != nil {
		t.Fatal(err)
	}
	if got := await.Receive(t, "an event is handled", handled); got != "good-1" {
		t.Errorf("handled %s", got)
	}
	generation := tr.Generation(topic.Name())
	garbage := "\x00\xff{not json"
	c.produce(t,
		&kgo.Record{Topic: topic.Name(), Key: []byte("41"), Value: []byte(garbage), Headers: []kgo.RecordHeader{
			{Key: "ce_specversion", Value: []byte("1.0")}, {Key: "ce_id", Value: []byte("g-1")},
			{Key: "ce_type", Value: []byte("order.placed")}, {Key: "content-type", Value: []byte("application/json")},
		}},
		&kgo.Record{Topic: topic.Name(), Value: []byte(garbage)}, // neither key nor headers
		&kgo.Record{Topic: topic.Name(), Key: []byte("42")})      // a tombstone
	if err := b.Publish(t.Context(), topic, placed{"good-2"}); err != nil {
		t.Fatal(err)
	}
	if got := await.Receive(t, "an event is handled", handled); got != "good-2" {
		t.Errorf("handled %s", got)
	}
	keys := make(map[string]string)
	for _, rec := range c.records(t, dead, 3) {
		keys[string(rec.Key)] = string(rec.Value)
	}
	if len(keys) != 3 || keys["41"] != garbage || keys[""] != garbage || keys["42"] != "" {
		t.Errorf("dead letters by key are %q", keys)
	}
	if now := tr.Generation(topic.Name()); now != generation {
		t.Errorf("the group's generation went from %d to %d", generation, now)
	}
	await.That(t, "all is committed", func() bool { return c.committed(t, topic.Name(), topic.Name(), 0) == 5 })
}

// Dead letters and redriven events keep key, id, trace and time.
func TestDeadLettersAndRedrivesKeepAttributes(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	topic, dead := c.names(t)
	tr := c.open(t)
	var mu sync.Mutex
	healed, handled := false, make(chan string, 10)
	running(t, tr, topic, topic.Name(), func(ctx context.Context, e placed) error {
		mu.Lock()
		defer mu.Unlock()
		if !healed {
			return bus.Permanent(errors.New("the card is refused"))
		}
		env, _ := event.FromContext(ctx)
		handled <- env.ID + " " + env.PartitionKey + " " + env.Time.Format(time.RFC3339Nano)
		return nil
	})
	env := &event.Envelope{
		ID: "e-1", Source: "shop", Type: "order.placed", PartitionKey: "41", ContentType: "application/json",
		Time: time.Date(2026, 5, 1, 12, 0, 0, 7, time.UTC), Data: []byte(`{"order":"41"}`),
		Metadata: map[string]string{header.TraceParent: "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"},
	}
	publish(t, tr, topic.Name(), env.Message())
	_, letters := join(t, tr, dead, dead, 1)
	letter := next(t, letters)
	rec := c.records(t, dead, 1)[0]
	if letter.UUID != "e-1" || string(rec.Key) != "41" || string(rec.Value) != string(env.Data) ||
		!strings.Contains(letter.Metadata[header.TraceParent], "0af7651916cd43dd8448eb211c80319c") {
		t.Errorf("the letter is %v, its record's key %q", letter, rec.Key)
	}
	mu.Lock()
	healed = true
	mu.Unlock()
	again := message.NewMessage(letter.UUID, letter.Payload)
	again.Metadata = letter.Metadata
	publish(t, tr, topic.Name(), again)
	letter.Ack()
	const want = "e-1 41 2026-05-01T12:00:00.000000007Z"
	if got := await.Receive(t, "the redriven event is handled", handled); got != want {
		t.Errorf("redriven as %s, want %s", got, want)
	}
	if recs := c.records(t, topic.Name(), 2); string(recs[1].Key) != "41" {
		t.Errorf("redriven with key %q", recs[1].Key)
	}
}

// A record key can be bytes that are not text, such as those of Java's LongSerializer. A text
// header cannot contain them. The dead letter must keep the key anyway, and a redrive must send the
// event to the same partition.
func TestDeadLettersKeepAKeyOfBytes(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	topic, dead := c.names(t)
	tr := c.open(t)
	keys := make(chan string, 10)
	running(t, tr, topic, topic.Name(), func(context.Context, placed) error { return bus.Permanent(errors.New("no")) })
	many := c.mustTopic(t, 7)
	for _, key := range []string{"\x00\x00\x00\x00\x00\x00\x00\x2a", strings.Repeat("k", 300)} {
		rec := &kgo.Record{Topic: topic.Name(), Key: []byte(key), Value: []byte(`{"order":"42"}`), Headers: []kgo.RecordHeader{
			{Key: "ce_specversion", Value: []byte("1.0")}, {Key: "ce_id", Value: []byte(event.NewID())}, {Key: "ce_type", Value: []byte("order.placed")},
			{Key: "ce_time"}, // a header with the value null counts as absent
		}}
		c.produce(t, rec)
	}
	_, letters := join(t, tr, dead, dead, 1)
	for range 2 {
		letter := next(t, letters)
		if class := letter.Metadata[header.DeadClass]; class != event.ClassPermanent {
			t.Errorf("the letter is about a %s error", class)
		}
		if _, err := event.FromMessage(letter); err != nil || transport.EventKey(letter) == "" {
			t.Errorf("the letter has the key %q, %v", transport.EventKey(letter), err)
		}
		again := letter.Copy()
		again.SetContext(t.Context())
		publish(t, tr, many, again)
		keys <- transport.Key(letter)
		letter.Ack()
	}
	for _, rec := range c.records(t, many, 2) {
		if want := partition.Of(string(rec.Key), 7); int(rec.Partition) != want {
			t.Errorf("key %.20q is on partition %d, want %d", rec.Key, rec.Partition, want)
		}
		for _, h := range rec.Headers {
			if h.Key == event.MetaPartitionKey {
				t.Errorf("the header %s is %q, which is not text", h.Key, h.Value)
			}
		}
	}
	for _, rec := range c.records(t, dead, 2) {
		if key := <-keys; key != string(rec.Key) || len(key) != 8 && len(key) != 300 {
			t.Errorf("the letter's record has the key %.20q, the letter %.20q", rec.Key, key)
		}
	}
}
