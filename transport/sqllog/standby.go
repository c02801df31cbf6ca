package sqllog

import (
	"context"
	"sync/atomic"
)

// A member that loses the log's database loses its lease. The standby is for an inbox in another database.
// A member on standby has the mark of one that stops, so it gets no further partitions, and the others see
// that it does not work. Unlike that member, it keeps its partitions until another one has worked for a while.

// standby is the state of a member whose process cannot handle messages.
type standby struct {
	on, handedOver atomic.Bool
	othersWork     atomic.Bool // on the latest roll, this member had a mark, and another one had none
}

func (m *member) standBy(ctx context.Context) {
	s := &m.standby
	s.on.Store(true)
	m.divideSoon()
	if m.sub.AwaitOthers(ctx, func(context.Context) (bool, error) { return s.othersWork.Load(), nil }) {
		m.transport.cfg.logger.Warn("partitions handed over to other members", "topic", m.topic.name, "group", m.group)
		s.handedOver.Store(true)
		m.divideSoon()
	}
	<-ctx.Done()
	s.on.Store(false)
	s.handedOver.Store(false)
	m.divideSoon()
}
