package simulation

import (
	"context"

	"github.com/seambus/seambus/transport"
)

// drawOpaque offers a broker that does not show its messages to the operators' tools or to sagas, as SQS.
func drawOpaque(d dice, offer func(name string, percent int)) {
	// No table knows an orphan that waits on such a broker, so a repair may overtake it.
	if !d.plan.has("swap") && !d.plan.has("producer-restore") {
		offer("opaque-broker", 40)
	}
}

// opaque only counts the waiting messages, and its count is not exact.
type opaque struct{ client }

// Lag rounds the count down to an even number, so zero does not mean that nothing waits.
func (c opaque) Lag(ctx context.Context, topic, group string) (int64, error) {
	n, err := c.p.world.broker.Lag(ctx, topic, group)
	return n - n%2, err
}

// counting is the opaque broker of a saga. It has no Lag, because a deadline must be able to trust a zero.
type counting struct{ client }

func (c counting) Inspect(ctx context.Context, topic, group string) (transport.GroupState, error) {
	return opaque(c).Inspect(ctx, topic, group)
}
