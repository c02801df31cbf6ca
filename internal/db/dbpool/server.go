package dbpool

import (
	"context"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/safetext/errtext"
)

// The judge's second question is whether the same server still answers. Another one may need the repairs of
// a start: logical replication copies rows, but no sequences. Only PostgreSQL has such repairs.

// role is a running relay or inbox.
type role struct {
	probe  *Probe
	repair func(context.Context) error
}

// servers is the part of a [judge] that follows the server.
type servers struct {
	roles sync.Map // of *role

	turn             chan struct{} // has an element while a caller uses the fields below
	server, unusable int64         // the latest one that was repaired, and the latest one that could not be
	retryAt          time.Time     // on unusable
}

// Work waits for a repair, and a lock on one table may stop it. So it gets little time, and few tries.
const repairPatience, repairPause = 2 * time.Second, 30 * time.Second

// Serve has repair called whenever a probe of the pool finds another server, until leave is called. The
// caller runs statements regularly, and reports their errors and their server to p.
func (p *Probe) Serve(repair func(context.Context) error) (leave func()) {
	if p == nil {
		return func() {}
	}
	r := &role{p, repair}
	p.shared.roles.Store(r, nil)
	return func() { p.shared.roles.Delete(r) }
}

func (s *servers) hasRoles() bool { return s.list() != nil }

func (s *servers) list() (all []*role) {
	for r := range s.roles.Range {
		all = append(all, r.(*role))
	}
	return all
}

// lookAtServer runs after each lost connection, so that repairs usually come before new work.
func (p *Probe) lookAtServer(ctx context.Context) {
	if p.pool.dialect.Name() != dialect.Postgres || !p.shared.hasRoles() {
		return
	}
	var server int64
	_ = p.pool.Do(ctx, func(ctx context.Context) error { // after an error the roles see the server
		return p.pool.db.QueryRowContext(ctx, p.pool.dialect.Statement(`SELECT `+dialect.ServerID).Text).Scan(&server)
	})
	p.Saw(ctx, server)
}

// Saw reports the [dialect.ServerID] that a statement has read. For another server than before, it returns
// after the repairs. If they fail, a later call repeats them. The caller must not have a connection of the pool.
func (p *Probe) Saw(ctx context.Context, server int64) {
	if p == nil || server == 0 || p.pool.dialect.Name() != dialect.Postgres {
		return
	}
	s := &p.shared.servers
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return
	}
	if s.server == 0 || s.server == server { // the start has repaired the first one
		s.server = server
		return
	}
	repaired, logged := true, s.unusable == server
	if logged && time.Now().Before(s.retryAt) {
		return
	}
	for _, r := range s.list() {
		short, cancel := context.WithTimeout(ctx, repairPatience)
		err := r.repair(short)
		if cancel(); err == nil {
			continue
		}
		repaired = false
		if ctx.Err() == nil { // otherwise the next caller tries at once
			s.unusable, s.retryAt = server, time.Now().Add(repairPause)
		}
		if !logged && ctx.Err() == nil {
			r.probe.log().WarnContext(ctx, "sequences of the new database server not repaired, trying again", "error", errtext.Clean(err))
		}
	}
	if repaired {
		s.server = server
	}
}
