package sqllog

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"time"
)

// Each member can keep its lease alone, with five statements each time. In a process with several
// members, the renewer does it for all of them with three, a little earlier. A member accepts the
// result only if nothing has changed in its group. In any other case, and after any error here, it
// goes on alone as if there were no renewer.

const (
	// renewerFrom is the number of members from which a process renews their leases together.
	renewerFrom = 2
	// aloneAfter is how long a member relies on the renewer. Then it does a round of its own, which also
	// notes that the group is in use, and removes dead members.
	aloneAfter = 2 * time.Minute

	renewLeases = `UPDATE seambus_log_members SET expires_at = {later $1}
WHERE topic IN (%s) AND member IN (%s) AND expires_at > {now} AND expires_at < {later $1}`
	membersOfTopics   = `SELECT topic, grp, member FROM seambus_log_members WHERE topic IN (%s) AND %s ORDER BY member`
	positionsOfTopics = `SELECT o.topic, o.grp, o.part, o.position, o.owner, o.token, {end}, {instance} FROM seambus_log_positions o
JOIN seambus_log_partitions p ON p.topic = o.topic AND p.part = o.part WHERE o.topic IN (%s)`
)

// renewal is the state of a group after the renewer has renewed the lease of its member.
type renewal struct {
	asked  time.Duration // since began
	alive  roll
	all    []position
	server int64 // that has answered
}

type groupID struct{ topic, name string }

// runRenewer renews leases until the transport is closed.
func (t *Transport) runRenewer() {
	for t.store.Shared() && t.ctx.Err() == nil {
		wait(t.ctx, t.cfg.Lease/4)
		// A member that is late with its own rounds may be stuck, and must then lose its partitions.
		members := slices.DeleteFunc(t.membersOf(""), func(m *member) bool { return m.stopping() || m.mustRenew() })
		if len(members) >= renewerFrom {
			t.renewAll(members)
		}
	}
}

// renewAll ignores errors. The members then run their own statements, and report theirs.
func (t *Transport) renewAll(members []*member) {
	ctx, cancel := context.WithTimeout(t.ctx, max(t.cfg.Lease, leaveTimeout))
	defer cancel()
	s := t.store.witnessed(t.keeper)
	s.routine = true
	asked, groups := time.Since(began), make(map[groupID]*renewal)
	var topics, names []any
	for _, m := range members {
		groups[groupID{m.topic.name, m.group}] = &renewal{asked: asked}
		topics, names = append(topics, m.topic.name), append(names, m.name)
	}
	text := fmt.Sprintf(renewLeases, list(2, len(topics)), list(2+len(topics), len(names)))
	n, err := s.exec(ctx, text, slices.Concat([]any{t.cfg.Lease.Microseconds()}, topics, names)...)
	if err != nil || n != int64(len(members)) || s.readGroups(ctx, topics, groups) != nil {
		return
	}
	for _, m := range members {
		m.renewal.Store(groups[groupID{m.topic.name, m.group}])
		signal(m.awake)
	}
}

// readGroups adds the living members and the positions to groups.
func (s *store) readGroups(ctx context.Context, topics []any, groups map[groupID]*renewal) error {
	var id groupID
	err := s.rows(ctx, func(r *sql.Rows) error {
		var name string
		err := r.Scan(&id.topic, &id.name, &name)
		if g := groups[id]; g != nil {
			g.alive = append(g.alive, name)
		}
		return err
	}, fmt.Sprintf(membersOfTopics, list(1, len(topics)), onRoll), topics...)
	if err != nil {
		return err
	}
	return s.rows(ctx, func(r *sql.Rows) error {
		var p position
		var server int64
		err := r.Scan(&id.topic, &id.name, &p.part, &p.position, &p.owner, &p.token, &p.end, &server)
		if g := groups[id]; g != nil {
			g.all, g.server = append(g.all, p), server
		}
		return err
	}, fmt.Sprintf(positionsOfTopics, list(1, len(topics))), topics...)
}

// acceptRenewal extends the lease if the renewer has renewed it, and divide would have nothing to do.
func (m *member) acceptRenewal() {
	r := m.renewal.Swap(nil)
	if r == nil || time.Now().After(m.aloneAt) {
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
		case o.fence.Server() != r.server: // the kept connection may still lead to the old server
			return
		default:
			kept++
		}
	}
	if r.alive.has(m.name) && len(r.all) > 0 && kept == len(m.owned) && kept == r.alive.share(m.name, len(r.all)) {
		m.leaseEnds.Store(max(m.leaseEnds.Load(), int64(r.asked+m.transport.cfg.Lease)))
	}
}
