package bus

import (
	"fmt"
	"slices"

	"github.com/seambus/seambus/internal/events/header"
)

// WithPropagatedHeaders makes events inherit the named headers, such as a tenant, from the event
// being handled. It applies to every event that is recorded, scheduled or published with a
// handler's context, in any outbox, and to saga deadlines. Names are case-sensitive. The equivalent
// setting in the config file is propagate_headers.
//
// To override a header for one event, or to omit it, use [event.WithHeader]. In a batch handler,
// record with each event's context from [Each] or [Contexts]. If you record with the batch's own
// context instead, the call fails unless all events in the batch have the same values for these
// headers.
//
// By default no header is inherited.
func WithPropagatedHeaders(names ...string) Option {
	return busOption(func(c *config) {
		c.propagated = slices.Compact(slices.Sorted(slices.Values(slices.Concat(c.propagated, names))))
		if err := header.CheckPropagated(c.propagated); err != nil {
			c.errs = append(c.errs, fmt.Errorf("propagated headers: %w", err))
		}
	})
}
