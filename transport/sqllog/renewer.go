package sqllog

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/clock"
)

// A member's goroutine may wait for a silent connection or a lock for longer than its lease lasts. So the
// renewer renews the leases of a process, four times in each lease, and waits for nothing that may hang:
//
//   - A renewal begins on time, also if the one before it has not ended.
//   - It takes any connection; see [keeper.useAny].
//   - No statement on the members' rows runs in a transaction, whose locks a silent connection would keep.
//
// The renewer also reads the groups, which saves each member five statements. If something has changed
// there, or the renewer has failed, the member renews its lease itself, and divides the partitions.

const (
	// aloneAfter is how long a member relies on the renewer. Then it does a round of its own, which also
	// notes that the group is in use, and removes dead members.
	aloneAfter = 2 * time.Minute

	// renewLeases names whole keys, so that MySQL locks no row of another process.
	renewLeases = `UPDATE seambus_log_members {by key} SET expires_at = {later $1}
WHERE (%s) AND expires_at > {now} AND expires_at < {later $1} {lock limit}`
	membersOfTopics   = `SELECT topic, grp, member, {until expires_at} AS lease_left FROM seambus_log_members WHERE topic IN (%s) AND %s`
	positionsOfTopics = `SELECT o.topic, o.grp, o.part, o.position, o.owner, o.token, {end} AS next, {instance} AS server_id FROM seambus_log_positions o
JOIN seambus_log_partitions p ON p.topic = o.topic AND p.part = o.part WHERE o.topic IN (%s)`
)

// renewal is the state of a group after the renewer has renewed the leases.
type renewal struct {
	asked  time.Duration // since began; before the group was read
	alive  roll
	left   map[string]time.Duration // of each member's lease
	all    []position
	server int64 // that has answered
}

type groupID struct{ topic, name string }

// runRenewer renews the leases of all members until the transport is closed.
func (t *Transport) runRenewer() {
	for t.store.Shared() && t.ctx.Err() == nil {
		clock.Sleep(t.ctx, t.cfg.Lease/4)
		t.start(func() { t.renewAll(t.renewable) })
	}
}

// renewable returns the members whose leases the renewer renews. A member that has not looked at its
// group for longer than a silent connection explains is stuck, and must lose its partitions.
func (t *Transport) renewable() []*member {
	stuckAfter := t.cfg.Lease + 2*t.cfg.patience
	return slices.DeleteFunc(t.membersOf(""), func(m *member) bool {
		return m.stopping() || m.leaseOver() || m.sinceLook() > stuckAfter
	})
}

// renewAll ignores errors. The members then run their own statements, and report theirs. It calls members
// again when it has a connection, because some may have stopped meanwhile.
func (t *Transport) renewAll(members func() []*member) {
	if len(members()) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(t.ctx, max(t.cfg.Lease, leaveTimeout))
	defer cancel()
	renew := func(ctx context.Context, c *sql.Conn) error { return t.renewOn(ctx, c, members()) }
	if t.keeper == nil {
		_ = t.store.Pool.Conn(ctx, renew)
		return
	}
	defer time.AfterFunc(t.untilUrgent(), t.freeKeptConnection).Stop()
	_ = t.store.Pool.Do(ctx, func(ctx context.Context) error { return t.keeper.useAny(ctx, renew) })
}

// untilUrgent returns the time until a lease has only a third left.
func (t *Transport) untilUrgent() time.Duration {
	left := t.cfg.Lease
	for _, m := range t.renewable() {
		left = min(left, m.leaseLeft())
	}
	return left - t.cfg.Lease/3
}

// freeKeptConnection gives up a kept connection that does not answer, if a lease is about to end and the
// pool has no other place for a connection. It is the last resort, because all members then read again.
func (t *Transport) freeKeptConnection() {
	if t.untilUrgent() <= 0 && t.store.Pool.Connections().Full() {
		t.keeper.interruptAfter(t.cfg.Lease / 6)
	}
}

// renewOn renews the leases in the database, and passes each member the state of its group.
func (t *Transport) renewOn(ctx context.Context, c *sql.Conn, members []*member) error {
	if len(members) == 0 {
		return nil
	}
	s, args := t.store, []any{t.cfg.Lease.Microseconds()}
	for _, m := range members {
		args = append(args, m.topic.name, m.group, m.name)
	}
	text := fmt.Sprintf(s.words.Replace(renewLeases), anyOf(2, len(members), "topic = $? AND grp = $? AND member = $?"))
	renewedAt := time.Since(began)
	renewed, err := s.Exec(ctx, c, withLockLimit(text), args...)
	if err != nil {
		return err
	}
	groups := make(map[groupID]*renewal)
	for _, m := range members {
		groups[groupID{m.topic.name, m.group}] = &renewal{asked: time.Since(began), left: make(map[string]time.Duration)}
	}
	allRenewed := renewed == int64(len(members))
	if err := t.readGroups(ctx, c, topicsOf(members), groups, allRenewed); err != nil {
		return err
	}
	for _, m := range members {
		if r := groups[groupID{m.topic.name, m.group}]; r.confirms(m) {
			ends := renewedAt + t.cfg.Lease
			if !allRenewed {
				ends = r.asked + min(r.left[m.name], t.cfg.Lease)
			}
			raise(&m.leaseEnds, ends)
			m.renewal.Store(r)
		} else {
			m.regroup.Store(true)
		}
		signal(m.awake)
	}
	return nil
}

// memberRow is a row of membersOfTopics.
type memberRow struct {
	group groupID
	name  string
	left  int64 // of the lease, in microseconds
}

// positionRow is a row of positionsOfTopics.
type positionRow struct {
	group    groupID
	position position
	server   int64
}

// readGroups adds the live members and the positions to groups. If reuse is true, the rows may come from
// a cache, in which the remaining lease times are outdated.
func (t *Transport) readGroups(ctx context.Context, q dialect.Querier, topics []any, groups map[groupID]*renewal, reuse bool) error {
	s, among := t.store, list(1, len(topics))
	run := func(ctx context.Context, scan func(*sql.Rows) error, text string, args ...any) error {
		return s.Rows(ctx, q, scan, s.words.Replace(text), args...)
	}
	members, err := t.memberRows.read(ctx, run, cachedQuery[memberRow]{
		text: fmt.Sprintf(membersOfTopics, among, onRoll), args: topics, compare: `topic, grp, member`, orderBy: ` ORDER BY member`,
		fields: func(r *memberRow) []any { return []any{&r.group.topic, &r.group.name, &r.name, &r.left} },
	}, reuse && s.Shared())
	if err != nil {
		return err
	}
	for _, r := range members {
		if g := groups[r.group]; g != nil {
			g.alive, g.left[r.name] = append(g.alive, r.name), time.Duration(r.left)*time.Microsecond
		}
	}
	positions, err := t.positionRows.read(ctx, run, cachedQuery[positionRow]{
		text: fmt.Sprintf(positionsOfTopics, among), args: topics, compare: `topic, grp, part, position, owner, token, next, server_id`,
		fields: func(r *positionRow) []any {
			p := &r.position
			return []any{&r.group.topic, &r.group.name, &p.part, &p.position, &p.owner, &p.token, &p.end, &r.server}
		},
	}, reuse && s.Shared())
	for _, r := range positions {
		if g := groups[r.group]; g != nil {
			g.all, g.server = append(g.all, r.position), r.server
		}
	}
	return err
}

// confirms reports whether m is alive and has all partitions that it reads, on the server that gave them.
// The renewer needs no witness of a crash because of this check.
func (r *renewal) confirms(m *member) bool {
	for _, o := range m.ownerships() {
		named := slices.ContainsFunc(r.all, func(p position) bool { return p.part == o.part && p.owner == m.name })
		if !named || o.fence.Server() != r.server {
			return false
		}
	}
	return r.alive.has(m.name)
}

// acceptRenewal counts the renewer's look at the group as the member's, if divide would have nothing to do.
func (m *member) acceptRenewal() {
	r := m.renewal.Swap(nil)
	if r == nil || time.Now().After(m.aloneAt) || m.marked { // only divide renews the mark
		return
	}
	kept := 0
	for _, p := range r.all {
		switch o := m.owned[p.part]; {
		case p.position > p.end, m.hasDropped(p):
			return
		case o == nil:
		case o.leaving.Load() || !o.matches(p):
			return
		default:
			kept++
		}
	}
	if len(r.all) > 0 && kept == len(m.owned) && kept == r.alive.share(m.name, len(r.all)) {
		raise(&m.lookedAt, r.asked)
	}
}
