package nats

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/seambus/seambus/transport"
)

var _ transport.Beginner = (*natsTransport)(nil)

// BeginWithNew stores an entry whose positions are at the end of the stream, unless the group has one.
// See [transport.Beginner].
func (t *natsTransport) BeginWithNew(ctx context.Context, topic, group string) (time.Time, error) {
	if err := errors.Join(checkName("topic", topic), checkName("group", group)); err != nil {
		return time.Time{}, fmt.Errorf("nats: begin a group: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	e := t.entry(topic, group)
	began, err := t.storeEnd(ctx, e, topic)
	for (errors.Is(err, errConflict) || electing(err)) && pause(ctx, rand.N(50*time.Millisecond)) {
		began, err = t.storeEnd(ctx, e, topic)
	}
	if err != nil {
		return time.Time{}, fmt.Errorf("nats: begin group %q of topic %q: %w", group, topic, t.reach(t.explain(err)))
	}
	return began, nil
}

// storeEnd returns errConflict if another process has stored the entry meanwhile.
func (t *natsTransport) storeEnd(ctx context.Context, e *entry, topic string) (time.Time, error) {
	g, err := e.load(ctx, t.settings.Create)
	if err != nil || len(g.Partitions) > 0 {
		return time.Time{}, err
	}
	s, err := t.ensureStream(ctx, topic)
	if err != nil {
		return time.Time{}, err
	}
	if _, err := g.align(s); err != nil {
		return time.Time{}, err
	}
	for p := range g.Partitions {
		g.Partitions[p].Next = s.State.LastSeq + 1
	}
	if err := e.store(ctx, g); err != nil {
		return time.Time{}, err
	}
	return time.Now(), nil
}
