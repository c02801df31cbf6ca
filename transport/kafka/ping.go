package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/seambus/seambus/transport"
)

var _ transport.Pinger = (*kafkaTransport)(nil)

// Ping sends a request to a broker; see [transport.Pinger]. It returns [transport.ErrUnavailable]
// if no broker answers, and an error for each group that this process cannot join, each topic that
// it may not read, and each partition that has stopped because of max_gap or max_waiting.
func (t *kafkaTransport) Ping(ctx context.Context) error {
	if t.isClosed() {
		return fmt.Errorf("kafka: %w", transport.ErrClosed)
	}
	if err := t.client.Ping(ctx); err != nil {
		return fmt.Errorf("kafka: no broker is reachable: %w: %w", transport.ErrUnavailable, err)
	}
	t.mu.Lock()
	members := slices.Collect(maps.Values(t.members))
	t.mu.Unlock()
	var errs []error
	for _, m := range members {
		errs = append(errs, m.check())
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("kafka: %w", err)
	}
	return nil
}
