package memory

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/seambus/seambus/transport"
)

var _ transport.Beginner = (*Transport)(nil)

// BeginWithNew creates a missing group that skips the topic's retained messages. They remain
// available to the first group that starts at the oldest message. See [transport.Beginner].
func (t *Transport) BeginWithNew(_ context.Context, topic, name string) (time.Time, error) {
	tp, err := t.topic(topic)
	if err != nil {
		return time.Time{}, fmt.Errorf("memory: begin group %q of topic %q: %w", name, topic, err)
	}
	tp.mu.Lock()
	defer tp.mu.Unlock()
	if i := slices.IndexFunc(tp.groups, func(g *group) bool { return g.name == name }); i >= 0 {
		return tp.groups[i].prepared, nil
	}
	tp.groups = append(slices.Clip(tp.groups), &group{name: name, queue: tp.cfg.newQueue()})
	return time.Now(), nil
}
