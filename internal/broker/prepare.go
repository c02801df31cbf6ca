package broker

import (
	"context"
	"errors"

	"github.com/seambus/seambus/transport"
)

// Prepare implements [transport.Preparer]. During a change it prepares the new broker. Without that
// ability it does nothing.
func (t Transport) Prepare(ctx context.Context, topic string, groups []string) error {
	p, err := as[transport.Preparer](t.For(topic))
	if errors.Is(err, errors.ErrUnsupported) {
		return nil
	} else if err != nil {
		return err
	}
	return p.Prepare(ctx, topic, groups)
}
