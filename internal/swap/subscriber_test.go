package swap

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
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

func (m *manual) deliver(kind, id, key string) {
	msg := message.NewMessage(id, nil)
	msg.Metadata[event.MetaPartitionKey] = key
	msg.Metadata[header] = mark{Change: Change{"a", "b", 1, true}, kind: kind, sent: time.Now()}.String()
	m.messages <- msg
}

// readBoth subscribes to a topic that moves from one broker to another.
func readBoth(t *testing.T) (from, to *manual, merged <-chan *message.Message) {
	from = &manual{messages: make(chan *message.Message)}
	to = &manual{messages: make(chan *message.Message)}
	r, err := NewRouter(map[string]transport.Transport{"a": from, "b": to}, "a", map[string]Route{"orders": {Transport: "b", From: "a"}})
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
	return from, to, merged
}

// Each broker delivers one message of a key at a time, but neither knows of the other.
func TestBothBrokersTogetherDeliverOneMessageOfAKeyAtATime(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		oldID, oldKey, newID, newKey string
		waits                        bool
	}{
		"two events of a key":                  {"1", "k", "2", "k", true},
		"two copies of an event without a key": {"1", "", "1", "", true},
		"events of two keys":                   {"1", "k", "2", "l", false},
		"two events without a key":             {"1", "", "2", "", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				from, to, merged := readBoth(t)
				from.deliver(oldCopy, c.oldID, c.oldKey)
				first := await.Receive(t, "the message of the old broker", merged)
				defer first.Ack()
				to.deliver(newCopy, c.newID, c.newKey)
				await.Virtual(5 * time.Second)
				select {
				case second := <-merged:
					second.Ack()
					if c.waits {
						t.Error("the second message came while the first one was being handled")
					}
				default:
					if !c.waits {
						t.Error("the second message waits for the first one")
					}
					first.Ack()
					await.Receive(t, "the message of the new broker", merged).Ack()
				}
			})
		})
	}
}
