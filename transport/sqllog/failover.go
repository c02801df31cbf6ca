package sqllog

import (
	"context"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/db/failover"
)

// After a crash or a failover the database may lack its latest commits: messages, positions, and the
// effects of messages that a member has noted as handled. The member must then read again from the
// stored positions, before it delivers a later message. It learns this in four ways:
//
//   - It loses its connection.
//   - An inbox finds another server, and breaks the fence of the message's ownership.
//   - It asks the server before it delivers a failed message again; see confirmRetries.
//   - Its own statements find another server, or positions and messages that it does not expect.

// Fence returns the fence for the message's context.
func (c claim) Fence() *failover.Fence { return c.Item.of.fence }

// abandon is called when the fence breaks, by any goroutine. The member drops the partition in its
// next round.
func (o *ownership) abandon() {
	o.member.interrupt(o)
	o.member.regroup.Store(true)
	signal(o.member.awake)
}

// startAgain drops all partitions. The next round takes them again.
func (m *member) startAgain() {
	m.lose(m.ownerships()...)
	m.regroup.Store(true)
}

// awaitConfirmation keeps a message, and so its key, until confirmRetries has run.
func (m *member) awaitConfirmation(c claim) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.retries = append(m.retries, c)
	signal(m.awake)
}

// confirmRetries lets failed messages be delivered again if the server is still the same. A crash
// may be the reason why they failed. The fence does not cover this for a handler without an inbox, or
// for a server that keeps its number when it starts again.
func (m *member) confirmRetries(ctx context.Context) error {
	m.mu.Lock()
	retries := m.retries
	m.retries = nil
	m.mu.Unlock()
	if retries == nil {
		return nil
	}
	var server int64
	err := m.log.tx(ctx, func(ctx context.Context, tx dialect.Querier) (err error) {
		server, err = m.log.server(ctx, tx)
		return err
	})
	for _, o := range m.owned {
		if err == nil && o.fence.Server() != server {
			o.fence.Break()
		}
	}
	for _, c := range retries {
		c.Item.failed = err != nil
		c.Retry(0)
	}
	return err
}
