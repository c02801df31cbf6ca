package memory

import (
	"context"
	"fmt"
	"time"

	"github.com/seambus/seambus/transport"
)

var _ transport.Preparer = (*Transport)(nil)

// Prepare creates the first groups of a topic in one step, so that all of them receive the events that
// wait in the outbox of another bus. It does nothing if the topic has kept messages for its first group,
// or if its events never wait because of [WithUnread]. See [transport.Preparer].
func (t *Transport) Prepare(_ context.Context, topic string, groups []string) error {
	tp, err := t.topic(topic)
	if err != nil {
		return fmt.Errorf("memory: prepare the groups of topic %q: %w", topic, err)
	}
	tp.mu.Lock()
	defer tp.mu.Unlock()
	if len(tp.groups) > 0 || len(tp.backlog) > 0 || t.cfg.unread.Has(topic) {
		return nil
	}
	for _, name := range groups {
		tp.groups = append(tp.groups, &group{name: name, queue: tp.cfg.newQueue(), prepared: time.Now()})
	}
	return nil
}
