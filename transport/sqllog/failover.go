package sqllog

import (
	"context"
	"database/sql"
	"errors"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/db/failover"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/delivery"
)

// After a crash or a failover the database may lack its latest commits: messages, positions, and the
// effects of messages that a member has noted as handled. The member must then read again from the
// stored positions, before it delivers a later message. It learns this in four ways:
//
//   - A statement fails, or the transport loses the connection that it keeps; see suspectCrash and keeper.
//   - An inbox finds another server, and breaks the fence of the message's ownership.
//   - It asks the server before it delivers a failed message again; see confirmRetries.
//   - Its own statements find another server, or positions and messages that it does not expect.
//
// The partition stays with the member meanwhile, so its slow calls go on. The broken fence refuses their
// second steps. The bus keeps their results, and uses them when the member has read their messages again.
// So such a partition does not begin to move. If it moves already, or the member stops, the calls are of no use.

// Fence returns the fence for the message's context.
func (c claim) Fence() *failover.Fence { return c.Item.of.fence }

// abandon is called when the fence breaks, by any goroutine.
func (o *ownership) abandon() {
	if !o.gone.Load() {
		o.refused.Store(true)
		o.readAgain()
	}
}

// readAgain ends the ownership. The member's next round begins a new one at the stored position, or finds
// that another member has the partition. It is safe for concurrent use.
func (o *ownership) readAgain() {
	m := o.member
	o.leaving.Store(true)
	if o.gone.Swap(true) {
		return
	}
	if o.fence == nil { // nothing would refuse a second step
		o.revokeEnded()
	} else {
		o.fence.Break()
		m.sub.RevokeAllButCalls(o.hasEnded)
		o.limitCalls()
	}
	m.regroup.Store(true)
	signal(m.awake)
}

// hasEnded reports whether c is a message of the partition whose ownership has ended.
func (o *ownership) hasEnded(c delivery.Claim) bool { return o.has(c) && c.(claim).Item.of.gone.Load() }

func (o *ownership) revokeEnded() { o.member.sub.Revoke(transport.ErrLeaseLost, o.hasEnded) }

// limitCalls interrupts the calls of an ended ownership when the lease is over. It uses a timer, because
// the member's goroutine may be waiting for the database.
func (o *ownership) limitCalls() {
	switch left := o.member.leaseLeft(); {
	case o.inFlight.Load() == 0:
	case left <= 0:
		o.revokeEnded()
	default:
		time.AfterFunc(min(left, time.Second), o.limitCalls)
	}
}

// awaitsCalls reports whether a message is unfinished whose call has outlasted an ownership.
func (o *ownership) awaitsCalls() bool {
	for _, call := range o.earlier {
		if call.position >= o.position() {
			return true
		}
	}
	return o.gone.Load() && o.busy()
}

// suspectCrash makes the member read again after an error, unless the error is known to have another cause
// than a crash. A pooler may hide the crash from the kept connection, and report it in its own words.
func (m *member) suspectCrash(err error) {
	otherCauses := []dialect.Trouble{
		dialect.Deadlock, dialect.Locked, dialect.Unanswered, dialect.DiskFull, dialect.NoTables,
		dialect.Denied, dialect.NoLogin, dialect.Crowded, dialect.Pooled,
	}
	switch {
	case err == nil, !m.log.Shared(), errors.Is(err, context.Canceled), slices.Contains(otherCauses, dialect.TroubleOf(err)):
	case errors.Is(err, errEpoch): // see joinEpoch
	default:
		m.startAgain()
	}
}

// startAgain reads all partitions again.
func (m *member) startAgain() {
	for _, o := range m.ownerships() {
		o.readAgain()
	}
	m.regroup.Store(true)
}

// order names the messages that must not be handled at the same time: those of a key, or the copies of a
// message without a key.
type order struct {
	key      string
	position int64
}

func (e *entry) order() order {
	if e.key != "" {
		return order{key: e.key}
	}
	return order{position: e.position}
}

// runningCalls returns the messages of an ended ownership, and of earlier ones, whose handlers still run.
func (o *ownership) runningCalls() map[order]*entry {
	calls := make(map[order]*entry)
	o.member.sub.Each(func(c delivery.Claim, _ bool) {
		if e := c.(claim).Item; o.has(c) && e.running.Load() {
			calls[e.order()] = e
		}
	})
	return calls
}

// follows reports whether a call of an earlier ownership runs for the message's key. It then keeps the
// message, and so its key, until that call has ended.
func (c claim) follows() bool {
	o := c.Item.of
	call := o.earlier[c.Item.order()]
	if call == nil {
		return false
	}
	o.member.mu.Lock()
	defer o.member.mu.Unlock()
	if !call.running.Load() {
		return false
	}
	call.followers = append(call.followers, c)
	return true
}

func (e *entry) wakeFollowers() {
	m := e.of.member
	m.mu.Lock()
	followers := e.followers
	e.followers = nil
	m.mu.Unlock()
	for _, c := range followers {
		c.Retry(0)
	}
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
	err := m.log.conn(ctx, func(ctx context.Context, c *sql.Conn) (err error) {
		server, err = m.log.primary(ctx, c)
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
