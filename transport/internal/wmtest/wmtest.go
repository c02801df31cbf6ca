// Package wmtest has what the tests of the transports on Watermill's Pub/Subs share.
package wmtest

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
)

// The subscription of most tests, and how long they wait for a message.
const (
	Topic    = "orders"
	Group    = "billing"
	Patience = 2 * time.Minute
)

// Prefix returns a beginning for names that no other test uses.
func Prefix() string { return fmt.Sprintf("wm%016x-", rand.Uint64()) }

// Must ends the test if err is not nil.
func Must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Says fails the test unless err contains all texts.
func Says(t *testing.T, err error, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("got %v, want an error with %q", err, text)
		}
	}
}

// Open opens a transport until the end of the test.
func Open(t *testing.T, s transport.Settings, needs transport.Needs) transport.Transport {
	t.Helper()
	tr, err := s.Open(t.Context(), needs)
	Must(t, err)
	t.Cleanup(func() { _ = tr.Close() })
	return tr
}

// Event returns a message whose key is the first letter of id, and whose payload is id as JSON.
func Event(id string) *message.Message {
	env := &event.Envelope{ID: id, Source: "test", Type: "order.placed", PartitionKey: id[:1], Data: []byte(`"` + id + `"`)}
	return env.Message()
}

// Join subscribes a new member of [Group] to [Topic].
func Join(t *testing.T, tr transport.Transport) (transport.Subscriber, <-chan *message.Message) {
	t.Helper()
	sub, err := tr.Subscriber(transport.SubscriberConfig{Group: Group, Concurrency: 4})
	Must(t, err)
	messages, err := sub.Subscribe(t.Context(), Topic)
	Must(t, err)
	return sub, messages
}

// Next returns the next message. Its UUID must be id, unless id is empty.
func Next(t *testing.T, messages <-chan *message.Message, id string) *message.Message {
	t.Helper()
	msg := await.Receive(t, "message "+id, messages)
	if msg == nil || id != "" && msg.UUID != id {
		t.Fatalf("got %v, want message %q", msg, id)
	}
	return msg
}
