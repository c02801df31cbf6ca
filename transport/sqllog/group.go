package sqllog

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/db/hint"
)

const (
	renewLease = `UPDATE seambus_log_members SET expires_at = {later $4} WHERE topic = $1 AND grp = $2 AND member = $3 {lock limit}`
	beginLease = `INSERT INTO seambus_log_members (topic, grp, member, expires_at) VALUES ($1, $2, $3, {later $4})`
	noteChange = `UPDATE seambus_log_groups SET changes = changes + 1, seen_at = {now} WHERE topic = $1 AND grp = $2 {lock limit}`
	noteSeen   = `UPDATE seambus_log_groups SET seen_at = {now} WHERE topic = $1 AND grp = $2 {lock limit}`
	removeDead = `DELETE FROM seambus_log_members WHERE topic = $1 AND grp = $2 AND expires_at < {ago $3} {lock limit}`

	groupPositions = `SELECT o.part, o.position, o.owner, o.token, {end} FROM seambus_log_positions o
JOIN seambus_log_partitions p ON p.topic = o.topic AND p.part = o.part WHERE o.topic = $1 AND o.grp = $2 ORDER BY o.part`
	takePartitions    = `UPDATE seambus_log_positions {by key} SET owner = $3, token = token + 1 WHERE topic = $1 AND grp = $2 AND (%s) {lock limit}`
	ownPositions      = `SELECT part, position, token, {instance} FROM seambus_log_positions WHERE topic = $1 AND grp = $2 AND owner = $3`
	releasePartitions = `UPDATE seambus_log_positions {by key} SET owner = '' WHERE topic = $1 AND grp = $2 AND owner = $3 AND (%s) {lock limit}`
	rewind            = `UPDATE seambus_log_positions SET position = coalesce((SELECT min(position) FROM seambus_log WHERE topic = $1 AND part = $3), $5),
  token = token + 1, owner = '' WHERE topic = $1 AND grp = $2 AND part = $3 AND token = $4`
)

// leaseLeft returns how long the lease still lasts. It counts from a time before the renewal. So
// this member stops using the lease before other members see in the database that it has ended.
func (m *member) leaseLeft() time.Duration {
	return time.Duration(m.leaseEnds.Load()) - time.Since(began)
}

func (m *member) leaseOver() bool { return m.leaseLeft() <= 0 }

// sinceLook returns how long ago the member has looked at its group.
func (m *member) sinceLook() time.Duration {
	return time.Since(began) - time.Duration(m.lookedAt.Load())
}

// raise sets a time since began, unless it is later already.
func raise(at *atomic.Int64, to time.Duration) {
	for old := at.Load(); old < int64(to) && !at.CompareAndSwap(old, int64(to)); {
		old = at.Load()
	}
}

// tellGroup notifies the other members, which then divide the partitions again.
func (m *member) tellGroup(ctx context.Context) error {
	_, err := m.log.exec(ctx, noteChange, m.topic.name, m.group)
	m.transport.announce(hint.Hint{Subject: m.topic.name, Parts: hint.Anything})
	return err
}

// position is a group's row for one partition.
type position struct {
	part                 int
	position, token, end int64
	owner                string
}

// appendPosition returns a function that adds a row of groupPositions to all.
func appendPosition(all *[]position) func(*sql.Rows) error {
	return func(r *sql.Rows) error {
		var p position
		err := r.Scan(&p.part, &p.position, &p.owner, &p.token, &p.end)
		*all = append(*all, p)
		return err
	}
}

// divide renews the lease. Then it takes partitions that are free, or stops delivering from some,
// so that each member has its share.
func (m *member) divide(ctx context.Context) error {
	stops, onStandby := m.stops.Load(), m.standby.on.Load()
	keepsAll := onStandby && !stops && !m.standby.handedOver.Load()
	joined := !m.aloneAt.IsZero()
	m.returns = m.returns || joined && m.log.Shared() && m.leaseOver()
	if err := m.renew(ctx, stops || onStandby); err != nil {
		return err
	}
	if m.returns && m.sub.Sticky() {
		m.graceEnds.Store(new(time.Now().Add(m.transport.cfg.Lease)))
	}
	m.returns = false
	s := m.log
	var all []position
	if err := s.rows(ctx, appendPosition(&all), groupPositions, m.topic.name, m.group); err != nil {
		return err
	}
	if all == nil {
		return m.enterAgain(ctx)
	}
	// The roll comes second. Otherwise it could lack a member that has just joined and taken partitions.
	members, err := s.rollOf(ctx, m.topic.name, m.group)
	if err != nil {
		return err
	}
	if !members.has(m.name) {
		return errors.New("the lease expired before it could be used: is it shorter than the database's response time?")
	}
	m.standby.othersWork.Store(m.marked && len(members.staying()) > 0)
	if end := m.graceEnds.Load(); end != nil && time.Now().Before(*end) {
		members = members.withOwners(all)
	}
	share := members.share(m.name, len(all))
	keep := share
	if keepsAll {
		keep = len(all)
	}
	if err := m.takeShare(ctx, all, members, m.keepShare(all, keep), share); err != nil {
		return err
	}
	if err := m.release(ctx, slices.DeleteFunc(all, func(p position) bool { return !m.hasDropped(p) })); err != nil {
		return err
	}
	if members.first() != m.name {
		return nil
	}
	_, err = s.exec(ctx, noteSeen, m.topic.name, m.group)
	if err == nil {
		_, err = s.exec(ctx, removeDead, m.topic.name, m.group, m.transport.cfg.Lease.Microseconds())
	}
	return err
}

// matches reports whether the database agrees with o. Its position or its end is lower if it has lost commits.
func (o *ownership) matches(p position) bool {
	return !o.gone.Load() && p.owner == o.member.name && p.token == o.token && p.position >= o.stored && p.end >= o.next.Load()
}

var errNoGroup = errors.New("the group was removed while this process was subscribed to it")

// enterAgain creates the group again. It also creates the topic, because the tables may have been
// emptied.
func (m *member) enterAgain(ctx context.Context) error {
	m.warn("recreating the group, it starts at the oldest message", errNoGroup)
	m.lose(m.ownerships()...)
	m.transport.forget(m.topic.name)
	if _, err := m.transport.topic(ctx, m.topic.name); err != nil {
		return err
	}
	m.regroup.Store(true)
	return m.transport.enterGroup(ctx, m.topic.name, m.group)
}

// renew renews the lease, and sets or removes the [stopMark].
func (m *member) renew(ctx context.Context, mark bool) error {
	asked, lease := time.Since(began), m.transport.cfg.Lease
	if err := m.lease(ctx, m.name, lease); err != nil {
		return err
	}
	raise(&m.leaseEnds, asked+lease)
	m.lookedAt.Store(int64(asked))
	if mark {
		m.marked = true
		return m.lease(ctx, m.name+stopMark, 0)
	}
	if !m.marked {
		return nil
	}
	_, err := m.log.exec(ctx, removeMember, m.topic.name, m.group, m.name+stopMark)
	if err == nil {
		err = m.tellGroup(ctx)
	}
	m.marked = err != nil
	return err
}

// lease sets the end of a row of the members. If the row is new, it tells the group.
func (m *member) lease(ctx context.Context, name string, length time.Duration) error {
	n, err := m.log.exec(ctx, renewLease, m.topic.name, m.group, name, length.Microseconds())
	if err != nil || n > 0 {
		return err
	}
	if _, err = m.log.exec(ctx, beginLease, m.topic.name, m.group, name, length.Microseconds()); err != nil {
		return err
	}
	return m.tellGroup(ctx)
}

// keepShare drops partitions that another member may take, and begins the move of partitions beyond the
// share. It returns how many this member keeps.
func (m *member) keepShare(all []position, share int) (kept int) {
	for _, p := range all {
		o := m.owned[p.part]
		if o != nil && !o.matches(p) {
			o.readAgain()
		}
		switch {
		case o == nil:
		case p.owner != m.name:
			m.lose(o)
		case o.moving:
		case kept >= share && (m.marked || !o.awaitsCalls()):
			o.moving = true
			o.leaving.Store(true)
			m.sub.Move(o.has, m.transport.cfg.grace())
		default:
			kept++
		}
	}
	return kept
}

// takeShare takes partitions that no living member has, and those that this member reads again. Each member
// begins to look at another partition. Otherwise all would want the same one, and only one would get it.
func (m *member) takeShare(ctx context.Context, all []position, members roll, kept, share int) error {
	var free, beyond []position
	start := members.start(m.name, len(all))
	for _, p := range slices.Concat(all[start:], all[:start]) {
		switch o := m.owned[p.part]; {
		case p.position > p.end:
			beyond = append(beyond, p)
		case o != nil && o.gone.Load() && !o.moving:
			free = append(free, p)
		case o == nil && kept < share && (p.owner == m.name || !members.has(p.owner)):
			free = append(free, p)
			kept++
		}
	}
	if err := m.take(ctx, free); err != nil {
		return err
	}
	for _, p := range beyond { // the table was truncated, or an earlier log was restored
		m.regroup.Store(true)
		err := m.log.tx(ctx, func(ctx context.Context, tx dialect.Querier) error {
			_, err := m.log.Exec(ctx, tx, rewind, m.topic.name, m.group, p.part, p.token, p.end)
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// take takes those of the partitions whose tokens have not changed.
func (m *member) take(ctx context.Context, free []position) error {
	if free == nil {
		return nil
	}
	if err := m.change(ctx, takePartitions, free); err != nil {
		return err
	}
	// The former owner may have stored a later position meanwhile. The server is asked in a transaction,
	// because a proxy may send other queries to a replica.
	var taken []*ownership
	err := m.log.tx(ctx, func(ctx context.Context, tx dialect.Querier) error {
		return m.log.Rows(ctx, tx, func(r *sql.Rows) error {
			var p position
			var instance int64
			err := r.Scan(&p.part, &p.position, &p.token, &instance)
			if slices.ContainsFunc(free, func(was position) bool { return was.part == p.part && was.token+1 == p.token }) {
				taken = append(taken, newOwnership(m, p, instance))
			}
			return err
		}, m.log.words.Replace(ownPositions), m.topic.name, m.group, m.name)
	})
	if err != nil {
		return err
	}
	if len(taken) < len(free) { // another member was faster
		m.regroup.Store(true)
	}
	for _, o := range taken {
		m.own(o)
	}
	return nil
}

// change runs takePartitions or releasePartitions for the rows that still have their tokens.
func (m *member) change(ctx context.Context, text string, rows []position) error {
	if len(rows) == 0 {
		return nil
	}
	args := []any{m.topic.name, m.group, m.name}
	for _, p := range rows {
		args = append(args, p.part, p.token)
	}
	text = fmt.Sprintf(text, anyOf(4, len(rows), "part = $? AND token = $?"))
	return dialect.RetryDeadlocks(ctx, func() error { // the server chooses the order of the locks
		_, err := m.log.exec(ctx, text, args...)
		return err
	})
}

// own begins an ownership. It takes the place of an earlier one that has ended.
func (m *member) own(o *ownership) {
	o.memory = m.sub.Account().Partition(m.transport.cfg.MaxWaiting, m.transport.cfg.waitingOverridesBudget())
	before := m.owned[o.part]
	if before != nil {
		o.earlier = before.runningCalls()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if before != nil {
		m.drop(before)
	}
	m.owned[o.part] = o
}

// handOver releases the partitions that move, as soon as they have no running handler.
func (m *member) handOver(ctx context.Context) error {
	var ready []*ownership
	for _, part := range slices.Sorted(maps.Keys(m.owned)) {
		o := m.owned[part]
		if o.moving && o.awaitsCalls() {
			o.revokeEnded()
		}
		if o.moving && !o.busy() {
			ready = append(ready, o)
		}
	}
	if ready == nil {
		return nil
	}
	if err := m.store(ctx); err != nil {
		return err
	}
	var rows []position
	for _, o := range ready {
		if o.gone.Load() { // another server may have given its token to another member, so divide looks first
			m.regroup.Store(true)
			signal(m.awake)
		} else {
			rows = append(rows, position{part: o.part, token: o.token})
		}
	}
	m.lose(ready...)
	return m.release(ctx, rows)
}

// hasDropped reports whether the database names this member for a partition that it no longer reads,
// for example after a failed release. No other member takes such a partition while this one lives.
func (m *member) hasDropped(p position) bool { return p.owner == m.name && m.owned[p.part] == nil }

// release frees partitions for the other members.
func (m *member) release(ctx context.Context, rows []position) error {
	if len(rows) == 0 {
		return nil
	}
	if err := m.change(ctx, releasePartitions, rows); err != nil {
		m.regroup.Store(true) // the database still names this member as the owner, so it takes the partitions again or releases them
		return err
	}
	return m.tellGroup(ctx)
}
