package kafka

import (
	"context"
	"log/slog"
	"slices"
	"time"
)

func (m *member) onAssigned(parts map[string][]int32) {
	m.joined()
	m.endComeback()
	kept := m.keptAfterExpulsion()
	for topic, numbers := range parts {
		for _, n := range numbers {
			m.assign(topic, n)
		}
	}
	for st := range kept {
		st.lose()
	}
	if len(parts) > 0 {
		m.log(slog.LevelDebug, "partitions assigned", slog.Any("partitions", parts))
	}
}

// settleCheck is how often a member checks whether the handlers of revoked partitions have finished.
const settleCheck = 5 * time.Millisecond

const (
	// shortCall is how long a rebalance waits for a slow handler. After that its partition drains.
	shortCall = 500 * time.Millisecond
	// staticWait leaves a member time to commit and to join before the rebalance's timeout.
	staticWait = rebalanceTimeout - 3*commitTimeout
)

// patience returns how long a rebalance waits for the handlers of a partition.
func (m *member) patience(slow bool) time.Duration {
	switch grace := m.transport.cfg.RevokeGrace; {
	case !slow:
		return grace
	case m.static():
		return max(grace, staticWait)
	default:
		return min(grace, shortCall)
	}
}

// static reports whether the member's process gets its assignment back after a restart, without a rebalance.
// No partition of such a member drains, because it would then stay without a reader.
func (m *member) static() bool { return m.transport.cfg.InstanceID != "" }

// onRevoked runs while this member still owns the partitions. It waits for their handlers, at most
// for the grace period, and commits the finished records. The client fetches nothing meanwhile, and the
// group waits. So onRevoked leaves partitions with slow handlers to [member.releaseDrained].
func (m *member) onRevoked(parts map[string][]int32) {
	revoked := m.assignments(parts)
	if len(parts) == 0 || len(revoked) == 0 {
		return
	}
	m.log(slog.LevelDebug, "partitions revoked", slog.Any("partitions", parts))
	began, slow := time.Now(), make(map[*assignment]bool)
	for _, a := range revoked {
		slow[a] = a.move()
	}
	awaited := func(a *assignment) bool { return a.busy() && time.Since(began) < m.patience(slow[a]) }
	for slices.ContainsFunc(revoked, awaited) {
		time.Sleep(settleCheck)
	}
	revoked = slices.DeleteFunc(revoked, func(a *assignment) bool {
		a.draining.Store(slow[a] && a.busy() && !m.static())
		return a.draining.Load()
	})
	signal(m.drained) // a handler may have ended just now
	ctx, cancel := context.WithTimeout(context.Background(), commitTimeout)
	defer cancel()
	m.committing <- struct{}{}
	defer func() { <-m.committing }()
	if err := m.commit(ctx, revoked, progressOnly); err != nil {
		m.log(slog.LevelWarn, "commit before releasing partitions failed", slog.Any("error", err))
	}
	m.release(revoked)
}

// onLost runs when another member may already own the partitions. So it cannot commit.
func (m *member) onLost(parts map[string][]int32) {
	lost := m.assignments(nil) // parts lacks those that drain
	if len(lost) == 0 {
		return
	}
	// A member that leaves has no handlers any more. The client calls onLost if leaving cancels a rebalance.
	if m.ctx.Err() == nil {
		m.log(slog.LevelWarn, "partitions lost", slog.Any("partitions", parts))
	}
	for _, a := range lost { // first, because a commit that holds the token may be waiting for handlers
		a.retire()
	}
	m.committing <- struct{}{}
	defer func() { <-m.committing }()
	m.release(lost)
}

func (m *member) release(gone []*assignment) {
	for _, a := range gone {
		a.revoke()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, a := range gone {
		if id := a.id(); m.assigned[id] == a {
			delete(m.assigned, id)
		}
	}
}
