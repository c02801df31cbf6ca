package drill

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

// broker is the transport of the drill. The drill can make it unavailable.
type broker struct {
	transport.Transport
	memory *memory.Transport // nil if the drill uses a real broker
	away   atomic.Bool
}

func newBroker(t transport.Transport) *broker {
	if t != nil {
		return &broker{Transport: t}
	}
	own := memory.New()
	return &broker{Transport: own, memory: own}
}

// Capabilities returns the capabilities of the transport. The memory transport also counts as
// durable here, because it keeps accepted messages until the drill ends.
func (b *broker) Capabilities() transport.Capabilities {
	c := b.Transport.Capabilities()
	c.Durable = true
	return c
}

// Close closes the transport if the drill has opened it.
func (b *broker) Close() error {
	if b.memory == nil {
		return nil
	}
	return b.memory.Close()
}

// held returns the number of unfinished messages, or 0 if the broker cannot count them.
func (b *broker) held() int {
	if b.memory == nil {
		return 0
	}
	return b.memory.Held()
}

var errGone = errors.New("drill: the consumer was killed before its acknowledgment")

// lose ends the lease of a message, as if its consumer had been killed. It returns true for a real
// broker, for which the consumer returns an error instead; see gone.
func (b *broker) lose(id string) bool {
	return b.memory == nil || b.memory.ExpireLease(Topic, Group, id)
}

// gone returns the error with which a consumer of a real broker rejects a message, so that the
// broker delivers it again.
func (b *broker) gone() error {
	if b.memory == nil {
		return errGone
	}
	return nil
}

// Publisher returns a publisher that fails during the outage.
func (b *broker) Publisher() message.Publisher { return publisher{b.Transport.Publisher(), b} }

type publisher struct {
	message.Publisher
	broker *broker
}

// Publish publishes messages, and fails during the outage.
func (p publisher) Publish(topic string, msgs ...*message.Message) error {
	if p.broker.away.Load() {
		return fmt.Errorf("drill: %w", transport.ErrUnavailable)
	}
	return p.Publisher.Publish(topic, msgs...)
}

// quiet is the time without new duplicates after which a drill on a real broker ends. Such a broker
// does not report its unfinished messages.
const quiet = 3 * time.Second

// repeats waits until the broker delivers no message again.
func (p *path) repeats(ctx context.Context) error {
	if p.broker.memory != nil {
		return nil
	}
	last, since := p.in.Stats().Duplicates, time.Now()
	for time.Since(since) < max(quiet/time.Duration(p.cfg.Scale), quiet/4) {
		if err := sleep(ctx, 50*time.Millisecond); err != nil {
			return err
		}
		if n := p.in.Stats().Duplicates; n != last {
			last, since = n, time.Now()
		}
	}
	return nil
}
