package transporttest_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/partition"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/delivery"
	"github.com/seambus/seambus/transport/transporttest"
)

// Only the cases about order, which have a second member, can tell this design from a correct one.
func TestSharedConsumerFailsTheCasesOfOrderAcrossMembers(t *testing.T) {
	t.Parallel()
	h := memoryHarness(newSharedConsumer)
	h.Crash = func(t transport.Transport, _ string) error {
		delivery.Crash(t.(*sharedConsumer).latest)
		return nil
	}
	for name, want := range map[string]string{
		"order per key with 16 publishers at the same time":                     "reordered",
		"messages of one key are delivered one at a time":                       "reordered",
		"members of a group share the messages":                                 "",
		"messages of a crashed member are delivered again":                      "",
		"order per key with two live members":                                   "reordered",
		"messages published after a crash wait for those of the crashed member": `got message "a2", want "a1"`,
	} {
		c := caseNamed(t, name)
		synctest.Test(t, func(t *testing.T) {
			err := transporttest.Check(t.Context(), h, c)
			if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want %q", name, err, want)
			}
		})
	}
}

// sharedConsumer deals messages to the members in turn, and each member keeps its own in order. The
// messages of a crashed member are dealt again after a while.
type sharedConsumer struct {
	*delivery.Engine
	latest transport.Subscriber

	mu      sync.Mutex
	members []*sharer
	waiting []*message.Message
}

func newSharedConsumer() transport.Transport {
	s := new(sharedConsumer)
	s.Engine = delivery.New("shared", func(context.Context, *delivery.Subscription) (delivery.Source, error) {
		m := &sharer{of: s, lanes: partition.NewLanes[*message.Message](partition.LanesConfig{})}
		s.mu.Lock()
		s.members = append(s.members, m)
		s.mu.Unlock()
		return m, s.deal("")
	}, nil)
	return s
}

func (s *sharedConsumer) deal(_ string, msgs ...*message.Message) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.waiting = append(s.waiting, msgs...); len(s.waiting) > 0 && len(s.members) > 0; s.waiting = s.waiting[1:] {
		m, msg := s.members[0], s.waiting[0]
		s.members, m.dealt = append(s.members[1:], m), append(m.dealt, msg)
		m.lanes.TryAdd(transport.Key(msg), msg)
	}
	return nil
}

func (s *sharedConsumer) Subscriber(cfg transport.SubscriberConfig) (_ transport.Subscriber, err error) {
	s.latest, err = s.Engine.Subscriber(cfg)
	return s.latest, err
}

func (s *sharedConsumer) Publisher() message.Publisher       { return publishFunc(s.deal) }
func (*sharedConsumer) Capabilities() transport.Capabilities { return transport.Capabilities{} }
func (s *sharedConsumer) Close() error                       { s.Engine.Close(); return nil }

type sharer struct {
	of    *sharedConsumer
	lanes *partition.Lanes[*message.Message]
	dealt []*message.Message
}

func (m *sharer) Next(ctx context.Context) (delivery.Claim, error) {
	taken, err := m.lanes.Take(ctx)
	return dealt{taken}, err
}

func (*sharer) Flush(context.Context) error { return nil }
func (*sharer) Leave()                      {}

func (m *sharer) Crash() {
	m.of.mu.Lock()
	defer m.of.mu.Unlock()
	m.of.members = nil // the cases crash the only member
	time.AfterFunc(10*time.Second, func() { m.of.deal("", m.dealt...) })
}

type dealt struct {
	*partition.Taken[*message.Message]
}

func (d dealt) Message(*transport.Delivery) *message.Message { return d.Item.Copy() }
func (dealt) Begin() bool                                    { return true }
func (d dealt) Ack()                                         { d.Done() }
func (d dealt) Nack(delay time.Duration)                     { d.Retry(delay) }
func (d dealt) Return(error)                                 { d.Retry(0) }
