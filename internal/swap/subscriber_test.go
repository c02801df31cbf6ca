package swap

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/stopping"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
)

// manual is a broker that delivers what the test sends. It reports no backlog, so gates open.
type manual struct {
	transport.Transport
	messages chan *message.Message
	closing  sync.Once
}

func (*manual) Capabilities() transport.Capabilities { return transport.Capabilities{Durable: true} }
func (*manual) Drain(context.Context) error          { return nil }

func (*manual) Peek(context.Context, string, string, func(*message.Message)) error { return nil }

func (m *manual) Subscriber(transport.SubscriberConfig) (transport.Subscriber, error) { return m, nil }

func (m *manual) Subscribe(context.Context, string) (<-chan *message.Message, error) {
	return m.messages, nil
}

func (m *manual) Close() error {
	m.closing.Do(func() { close(m.messages) })
	return nil
}

// deliver sends the new transport's copy of an event.
func (m *manual) deliver(ctx context.Context, id string) *message.Message {
	msg := message.NewMessageWithContext(ctx, id, nil)
	msg.Metadata[markHeader] = mark{Change: Change{"a", "b", 1, true}, kind: newCopy, sent: time.Now()}.String()
	m.messages <- msg
	return msg
}

// readBoth subscribes to a topic that moves from one broker to another.
func readBoth(t *testing.T) (to *manual, merged <-chan *message.Message) {
	from := &manual{messages: make(chan *message.Message)}
	to = &manual{messages: make(chan *message.Message)}
	r, err := NewRouter(map[string]transport.Transport{"a": from, "b": to}, "a", map[string]broker.Route{"orders": {Transport: "b", From: "a"}})
	if err != nil {
		t.Fatal(err)
	}
	sub, err := r.Subscriber(transport.SubscriberConfig{Group: "billing", Concurrency: 4})
	if err != nil {
		t.Fatal(err)
	}
	sub.(*Subscriber).Serve(newGroup(t, dialecttest.SQLite(t).Migrated(t, dialect.SetInbox)))
	t.Cleanup(func() { _ = sub.Close() })
	if merged, err = sub.Subscribe(t.Context(), "orders"); err != nil {
		t.Fatal(err)
	}
	return to, merged
}

func TestSpareWaitsUntilItsPartitionMovesOrItNeedsNoHandler(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		to, merged := readBoth(t)
		recall := new(stopping.Recall)
		waiting := to.deliver(context.WithValue(t.Context(), stopping.RecallKey{}, recall), "1")
		to.deliver(t.Context(), "ignored")
		await.Virtual(askAfter / 2)
		if msg := await.Receive(t, "a message", merged); msg.UUID != "ignored" {
			t.Errorf("got %q before the inbox knew it", msg.UUID)
		}
		recall.Raise()
		await.Receive(t, "the spare is returned", waiting.Nacked())
	})
}
