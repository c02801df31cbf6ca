package outbox_test

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// plainPublisher is a publisher as Watermill defines it. It refuses one message once.
type plainPublisher struct {
	mu     sync.Mutex
	refuse string
	sent   []string
}

func (p *plainPublisher) Publish(_ string, msgs ...*message.Message) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(msgs) != 1 {
		return errors.New("want one message per call")
	}
	if msgs[0].UUID == p.refuse {
		p.refuse = ""
		return errors.New("broker unavailable")
	}
	p.sent = append(p.sent, msgs[0].UUID)
	return nil
}

func (*plainPublisher) Close() error { return errors.New("the program closes its publisher") }

// After a failure no later message of the key is sent, and the error names the messages that were
// not sent.
func TestPlainPublisherKeepsTheOrderOfEachKey(t *testing.T) {
	t.Parallel()
	plain := &plainPublisher{refuse: "a2"}
	to := outbox.ToPublisher(plain)
	var msgs []*message.Message
	for _, id := range []string{"a1", "b1", "a2", "a3", "b2"} {
		msgs = append(msgs, (&event.Envelope{ID: id, Type: "x", PartitionKey: id[:1]}).Message())
	}
	failed := transport.Failed(to.Publisher().Publish("orders", msgs...), len(msgs))
	if len(failed) != 2 || failed[2] == nil || !errors.Is(failed[3], transport.ErrSkipped) {
		t.Errorf("failed: %v", failed)
	}
	slices.Sort(plain.sent)
	if want := []string{"a1", "b1", "b2"}; !slices.Equal(plain.sent, want) {
		t.Errorf("sent %v, want %v", plain.sent, want)
	}
	if err := errors.Join(to.Publisher().Close(), to.Close()); err != nil {
		t.Error(err)
	}
	if _, err := to.Subscriber(transport.SubscriberConfig{Group: "mail"}); err == nil || !strings.Contains(err.Error(), "only publishes") {
		t.Errorf("Subscriber = %v", err)
	}
}

func TestNewRefusesANilPublisher(t *testing.T) {
	t.Parallel()
	if _, err := outbox.New(dialecttest.SQLite(t).Open(t), outbox.ToPublisher((*plainPublisher)(nil))); err == nil ||
		!strings.Contains(err.Error(), "transport is nil") {
		t.Errorf("New = %v", err)
	}
}

type panickingPublisher struct{ plainPublisher }

func (p *panickingPublisher) Publish(topic string, msgs ...*message.Message) error {
	if msgs[0].UUID == "a1" {
		panic("no codec")
	}
	return p.plainPublisher.Publish(topic, msgs...)
}

// A panic of the publisher is the error of one message. It does not end the process.
func TestPanicOfAPlainPublisherIsAnError(t *testing.T) {
	t.Parallel()
	var msgs []*message.Message
	for _, id := range []string{"a1", "b1"} {
		msgs = append(msgs, (&event.Envelope{ID: id, Type: "x", PartitionKey: id[:1]}).Message())
	}
	failed := transport.Failed(outbox.ToPublisher(new(panickingPublisher)).Publisher().Publish("orders", msgs...), len(msgs))
	if len(failed) != 1 || failed[0] == nil || !strings.Contains(failed[0].Error(), "no codec") {
		t.Errorf("failed: %v", failed)
	}
}
