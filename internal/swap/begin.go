package swap

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/seambus/seambus/transport"
)

// BeginWithNew lets a group begin with new messages on each transport of a topic; see
// [transport.Beginner]. Call it only for a group that has never read the topic. A group that changes its
// broker needs all messages of the new one.
func BeginWithNew(ctx context.Context, t transport.Transport, topic, group string) (time.Time, error) {
	t = TransportFor(t, topic)
	p, changing := t.(pair)
	if !changing {
		return beginOn(ctx, t, topic, group)
	}
	// The old transport is first. An event in between then comes only from there, and the gate keeps later
	// events behind it.
	began, err := beginOn(ctx, p.old, topic, group)
	if err == nil {
		_, err = beginOn(ctx, p.Transport, topic, group)
	}
	return began, err
}

func beginOn(ctx context.Context, t transport.Transport, topic, group string) (time.Time, error) {
	b, ok := t.(transport.Beginner)
	if !ok {
		return time.Time{}, fmt.Errorf("transport %q cannot leave out earlier events: %w", t.Capabilities().Name, errors.ErrUnsupported)
	}
	return b.BeginWithNew(ctx, topic, group)
}
