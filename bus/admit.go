package bus

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/internal/flow/roster"
	"github.com/seambus/seambus/internal/store/watchstore"
	"github.com/seambus/seambus/internal/swap"
	"github.com/seambus/seambus/transport"
)

// WithRetired says that a group will not handle a topic again. Package config passes it for each entry of the
// key retired.
//
// A new group may be a renamed one, which would handle old events again, or leave out waiting ones. So the first
// start of a group with an inbox fails if the service has had another group on the topic, unless that one is
// registered, runs in another process, or is retired. See docs/operations/groups.md.
func WithRetired(topic, group string) Option {
	return busOption(func(c *config) { c.retired = append(c.retired, transport.Subscription{Topic: topic, Group: group}) })
}

// keptGroups returns the groups of a topic that cannot have been renamed. b.mu must be held.
func (b *execution) keptGroups(topic string) []string {
	groups := []string{watchstore.Group(b.config.source)} // watchers may run only in other processes
	for _, s := range b.effective {
		if s.Topic.Name() == topic {
			groups = append(groups, s.Group)
		}
	}
	for _, sub := range b.config.retired {
		if sub.Topic == topic {
			groups = append(groups, sub.Group)
		}
	}
	return groups
}

// isNew reports whether admit will treat this as the group's first start. b may be nil.
func (b *beginner) isNew(ctx context.Context) bool {
	return b != nil && swap.Kind(b.transport, b.Topic.Name()) != "" && b.readPast(ctx) == nil && b.first
}

// admit compares the subscription with its past, before it changes anything on the broker or in the inbox. It
// returns an error for a first start that would lose or repeat events. After a change of the broker's kind, it
// makes the group wait.
func (b *beginner) admit(ctx context.Context) error {
	kind := swap.Kind(b.transport, b.Topic.Name())
	if kind == "" { // the broker has no earlier events, and no members in other processes
		return nil
	}
	if err := b.readPast(ctx); dialect.TroubleOf(err).HidesTable() { // an inbox also works without the right to this table
		return nil
	} else if err != nil {
		return err
	}
	if err := b.transport.Unopened(b.Topic.Name()); err != nil {
		return err
	}
	if b.label == "" && len(b.transport.Listers(b.Topic.Name())) > 0 {
		if id, err := b.inbox.ID(ctx); err == nil { // otherwise the member does not say which inbox it has
			b.label = roster.Label(id)
		}
	}
	if b.past.Ran {
		return b.compareBroker(ctx, kind)
	}
	if err := b.refuseRenamed(ctx); err != nil || b.label == "" {
		return err
	}
	_, err := b.refuseShared(ctx)
	return err
}

func (b *beginner) compareBroker(ctx context.Context, kind string) error {
	if b.past.Broker == "" || b.past.Broker == kind {
		return nil
	}
	if leaves, err := b.move.Leaves(ctx, b.transport, b.past.Broker); err != nil || !leaves {
		return err
	}
	if err := b.inbox.Move(ctx, kind); err != nil {
		return fmt.Errorf("store the group's broker in seambus_retentions: %w", dialect.Explain(err))
	}
	return nil
}

const (
	// vanishedTimeout is how long a new group waits for an earlier one. A deployment may start two
	// programs of a service at the same time, and either may be ready first.
	vanishedTimeout = 5 * time.Second
	vanishedCheck   = 250 * time.Millisecond
)

// refuseRenamed returns an error if another group of the service has vanished from the topic.
func (b *beginner) refuseRenamed(ctx context.Context) error {
	if b.watchers != nil {
		return nil
	}
	for began := time.Now(); ; {
		old, err := b.vanishedGroup(ctx)
		if old == "" || err != nil {
			return err
		}
		if time.Since(began) >= vanishedTimeout {
			return fmt.Errorf("the group is new, and the service's group %[2]s no longer runs, so events may be repeated or left out: "+
				"if %[2]s was renamed, move its records with `seambus inbox rename`; if it will not run again, add %[1]s/%[2]s to retired "+
				"(bus.WithRetired); if another program has it, start that one first; see docs/operations/groups.md", b.Topic.Name(), old)
		}
		if !clock.Sleep(ctx, vanishedCheck) {
			return ctx.Err()
		}
	}
}

// vanishedGroup returns an earlier group of the service that does not run, or "".
func (b *beginner) vanishedGroup(ctx context.Context) (string, error) {
	earlier, err := b.inbox.Predecessors(ctx, b.kept)
	if err != nil {
		return "", fmt.Errorf("read the service's earlier groups: %w", dialect.Explain(err))
	}
	for _, old := range earlier {
		state, err := b.transport.Inspect(ctx, b.Topic.Name(), old.Group) // the broker notices a kill before the inbox does
		if counted := err == nil && state.Members >= 0; counted && state.Members > 0 || !counted && old.MayLive {
			continue
		}
		return old.Group, nil
	}
	return "", nil
}

var errSharedName = errors.New("a process with another inbox has a group of this name, so each would get only a part of the events: " +
	"give each service its own group; if the handler moves to this service, stop it in the other one first; " +
	"a killed process counts until its session on the broker ends")

// refuseShared returns an error if a live member has another inbox. joined is true if one has this inbox, or
// if the broker does not say.
func (b *beginner) refuseShared(ctx context.Context) (joined bool, _ error) {
	joined = true
	for _, broker := range b.transport.Listers(b.Topic.Name()) {
		members, err := broker.Members(ctx, b.Topic.Name(), b.Group)
		same, other := roster.Compare(members, b.label)
		switch {
		case other:
			return false, errSharedName
		case errors.Is(err, transport.ErrUnreachable):
			return false, err
		case err == nil: // after another error, such as a missing topic, Subscribe decides
			joined = joined && same
		}
	}
	return joined, nil
}

const (
	// joinTimeout limits how long confirm waits until the broker lists this member.
	joinTimeout = 10 * time.Second
	joinCheck   = 20 * time.Millisecond
)

// confirm looks at the members of a new group again, after it has joined. Two services that start at the same
// moment have not seen each other before. b may be nil.
func (b *beginner) confirm(ctx context.Context) error {
	if b == nil || b.label == "" || !b.first {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	for pause := joinCheck; ; pause *= 2 {
		joined, err := b.refuseShared(ctx)
		if errors.Is(err, errSharedName) {
			return err
		}
		if joined || err != nil {
			return nil
		}
		if !clock.Sleep(ctx, min(pause, 25*joinCheck)) {
			return nil
		}
	}
}
