package nats

import (
	"context"
	"maps"
	"time"
)

// skipInterval is the least time between two calls of skipIdle by a member. Each costs a consumer.
const skipInterval = 3 * time.Second

// watchIdle starts skipIdle in the background if a partition has stood still before the end of s.
func (m *member) watchIdle(s *stream, reports map[int]progress) {
	idle := false
	for p, l := range m.leases {
		now := reports[p]
		idle = idle || now.read == l.reported && now.read <= s.State.LastSeq && !now.full
		l.reported = now.read
	}
	interval := skipInterval
	if s.Config.MaxAge > 0 {
		interval = min(interval, s.Config.MaxAge/4)
	}
	if !idle || m.life.Err() != nil || time.Since(m.skipped) < interval || m.skipping.Swap(true) {
		return
	}
	m.skipped = time.Now()
	leases := maps.Clone(m.leases)
	m.running.Go(func() {
		defer m.skipping.Store(false)
		done := m.t.engine.Try(m.sub.Topic, m.sub.Group, "find the ends of the partitions")
		done(m.t.explain(skipIdle(m.life, s, leases)))
	})
}

// skipBeforeLeaving calls skipIdle for the last positions that the member stores. A failure is
// harmless: at worst the group later reports a loss that is not one.
func (m *member) skipBeforeLeaving(ctx context.Context) {
	if len(m.leases) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, leaveTimeout/3)
	defer cancel()
	if s, err := m.t.stream(ctx, m.sub.Topic); err == nil {
		_ = skipIdle(ctx, s, m.leases)
	}
}

// skipIdle moves leases that have read their whole partition past the messages of other partitions.
// Otherwise the removal of these messages would look like a loss.
func skipIdle(ctx context.Context, s *stream, leases map[int]*lease) error {
	behind := false
	for _, l := range leases {
		behind = behind || l.progress().read <= s.State.LastSeq
	}
	if !behind {
		return nil
	}
	found, err := s.ends(ctx)
	if err != nil {
		return err
	}
	for _, l := range leases {
		l.skip(found.last[l.subject], found.through)
	}
	return nil
}

// skip notes that the partition has no message after last and up to through.
func (l *lease) skip(last, through uint64) {
	l.known.Store(last)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.read > last {
		l.read = max(l.read, through+1)
	}
}
