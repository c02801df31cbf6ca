package bus

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/roster"
	"github.com/seambus/seambus/transport"
)

var (
	errSharedGroup  = errors.New("a process with another inbox is a member of this group, so each inbox would receive only a part of the events")
	errOtherService = fmt.Errorf("%w: give each service its own group; to move the group to this service, "+
		"follow docs/operations/groups.md#move-a-group-to-another-service, because only stopping the other service can lose or repeat events; "+
		"a killed process remains a member until its session on the broker expires", errSharedGroup)
	errOtherInbox = fmt.Errorf("%w: that process belongs to the same service, and all replicas of a service must use one database; "+
		"for a separate deployment, such as a preview, use a separate broker or prefix; if the database has moved, stop the old replicas first", errSharedGroup)
)

// membership is what the brokers of a topic report about the members of a group.
type membership struct {
	conflict error // a member uses another inbox
	// rebalancing is true if that member may read only other topics.
	rebalancing bool
	// pending is true if a broker lists no member with this inbox.
	pending bool
}

func (b *beginner) inspectMembers(ctx context.Context) (m membership, _ error) {
	for _, broker := range b.transport.Listers(b.Topic.Name()) {
		members, err := broker.Members(ctx, b.Topic.Name(), b.Group)
		rebalancing := errors.Is(err, roster.ErrRebalancing)
		if errors.Is(err, transport.ErrUnreachable) {
			return m, err
		} else if err != nil && !rebalancing { // for example a missing topic, which Subscribe creates or reports
			continue
		}
		switch roster.Compare(members, b.label) {
		case roster.OtherService:
			return membership{conflict: errOtherService, rebalancing: rebalancing}, nil
		case roster.OtherInbox:
			return membership{conflict: errOtherInbox, rebalancing: rebalancing}, nil
		case roster.Unlabeled:
			m.pending = true
		case roster.SameInbox:
		}
	}
	return m, nil
}

// awaitOwnGroup returns an error if a member of the group uses another inbox. A member of the same
// service may have been killed before its database was reset, so it gets one session timeout to
// disappear. The process is not ready in the meantime.
func (b *beginner) awaitOwnGroup(ctx context.Context) error {
	var session time.Duration
	for _, broker := range b.transport.Listers(b.Topic.Name()) {
		session = max(session, roster.SessionTimeout(broker))
	}
	if session == 0 {
		return nil
	}
	id, err := b.inbox.ID(ctx)
	if dialect.TroubleOf(err).HidesTable() { // the member has no label then
		return nil
	} else if err != nil {
		return fmt.Errorf("identify the inbox in seambus_migrations: %w", dialect.Explain(err))
	}
	b.label = roster.Label(id, b.service)

	var m membership
	warn := sync.OnceFunc(func() {
		b.log.WarnContext(ctx, "subscription waits for a member with another inbox to leave", "timeout", session)
	})
	poll(ctx, session+session/10, func() bool {
		m, err = b.inspectMembers(ctx)
		if m.conflict == nil || errors.Is(m.conflict, errOtherService) && !m.rebalancing {
			return true
		}
		b.reportConflict(m)
		warn()
		return false
	})
	return errors.Join(err, m.conflict)
}

// confirmOwnGroup compares the members again after this one has joined, because two services that
// start at the same time have not seen each other before.
func (b *beginner) confirmOwnGroup(ctx context.Context) error {
	if b.label == "" {
		return nil
	}
	var m membership
	poll(ctx, confirmTimeout, func() bool {
		var err error
		m, err = b.inspectMembers(ctx)
		b.reportConflict(m)
		return err != nil || !m.pending && !m.rebalancing
	})
	return m.conflict
}

// reportConflict keeps the process from being ready while m may lead to a refusal.
func (b *beginner) reportConflict(m membership) {
	if m.conflict != nil && b.onConflict != nil {
		b.onConflict(fmt.Errorf("subscription %s: %w", b.Name(), m.conflict))
	}
}
