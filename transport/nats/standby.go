package nats

import (
	"context"
	"sync/atomic"
)

// A member on standby has the id of one that stops, so it gets no further partitions, and the others see
// that it does not work. Unlike that member, it keeps its partitions until another one has worked for a while.

// standby is the state of a member whose process cannot handle messages.
type standby struct {
	on, handedOver atomic.Bool
	othersWork     atomic.Bool // in the latest answer, some member had no mark
}

func (m *member) standBy(ctx context.Context) {
	s := &m.standby
	s.on.Store(true)
	signal(m.wake)
	if m.sub.AwaitOthers(ctx, func(context.Context) (bool, error) { return s.othersWork.Load(), nil }) {
		m.t.log.Warn("partitions handed over to other members", "topic", m.sub.Topic, "group", m.sub.Group)
		s.handedOver.Store(true)
		signal(m.wake)
	}
	<-ctx.Done()
	s.on.Store(false)
	s.handedOver.Store(false)
	signal(m.wake)
}
