package bus

import (
	"context"

	"github.com/seambus/seambus/transport"
)

// WithHeartbeat makes each subscription with an inbox write one row every 30 seconds. Operators then
// see the live members of a group on SQS and on the transport memory, where they cannot ask the
// broker. Package config sets it for these two. Default: no heartbeat.
func WithHeartbeat() Option {
	return busOption(func(c *config) { c.heartbeat = true })
}

func (b *Bus) startHeartbeats(ctx context.Context, bg *background) {
	for _, s := range b.effective {
		var local transport.Inspector
		if _, ok := b.transportOf(s).(transport.InProcess); ok {
			local, _ = b.transportOf(s).(transport.Inspector)
		}
		if in := s.shared.inbox; in != nil && b.config.heartbeat {
			bg.wg.Go(func() { in.Heartbeat(ctx, s.topic.Name(), s.group, local) })
		}
	}
}
