package nats

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"
)

// HasPosition reports whether the group's entry contains positions in the topic's current stream.
func (t *natsTransport) HasPosition(ctx context.Context, topic, group string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	_, _, err := t.positioned(ctx, topic, group)
	switch {
	case errors.Is(err, errNoPosition) || isMissing(err):
		return false, nil
	case err != nil:
		return false, fmt.Errorf("nats: read the position of group %q of topic %q: %w", group, topic, t.reach(t.explain(err)))
	}
	return true, nil
}

// CopyPosition replaces the positions of the group to with those of from, including the unfinished
// messages before them. It returns an error if from has no position, or if to has members.
func (t *natsTransport) CopyPosition(ctx context.Context, topic, from, to string) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	e := t.entry(topic, to)
	err := checkName("group", to)
	if err == nil {
		err = t.storeCopy(ctx, e, topic, from)
	}
	for (errors.Is(err, errConflict) || electing(err)) && pause(ctx, rand.N(50*time.Millisecond)) {
		err = t.storeCopy(ctx, e, topic, from)
	}
	if err != nil {
		return fmt.Errorf("nats: copy the position of group %q of topic %q to %q: %w", from, topic, to, t.reach(t.explain(err)))
	}
	return nil
}

var errNoPosition = errors.New("the group has no position")

// positioned returns a group as it is stored, and its stream. It returns errNoPosition if a member
// would start at the oldest message.
func (t *natsTransport) positioned(ctx context.Context, topic, name string) (*group, *stream, error) {
	g, err := t.entry(topic, name).load(ctx, nil)
	if err != nil {
		return nil, nil, err
	}
	if len(g.Partitions) == 0 {
		return nil, nil, errNoPosition
	}
	s, err := t.stream(ctx, topic)
	if err == nil {
		err = g.checkEnd(ctx, s, true)
	}
	if err == nil && !g.fits(s) {
		err = errNoPosition
	}
	return g, s, err
}

// storeCopy returns errConflict if e has changed in the meantime.
func (t *natsTransport) storeCopy(ctx context.Context, e *entry, topic, from string) error {
	old, s, err := t.positioned(ctx, topic, from)
	if err != nil {
		return err
	}
	g, err := e.load(ctx, nil)
	if err != nil {
		return err
	}
	if _, err := g.align(s); err != nil {
		return err
	}
	if len(g.Members) > 0 {
		return errors.New("the new group has members")
	}
	if _, err := old.align(s); err != nil { // both now have a slot for each partition of s
		return err
	}
	g.Unchecked = nil // it applied to the positions that are replaced
	for p := range g.Partitions {
		g.Partitions[p].position, g.Partitions[p].Owner = old.Partitions[p].position, ""
	}
	return e.store(ctx, g)
}
