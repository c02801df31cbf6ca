package event

import (
	"context"
	"fmt"
	"maps"

	"github.com/seambus/seambus/internal/events/batchctx"
	"github.com/seambus/seambus/internal/events/header"
)

// inherit adds the propagated headers of the event being handled to headers, and returns the
// result. It skips the names that headers or e already contain, and does not modify headers.
func (e *Envelope) inherit(ctx context.Context, headers map[string]string) (map[string]string, error) {
	names := header.Propagated(ctx)
	if len(names) == 0 {
		return headers, nil
	}
	all := make(map[string]string, len(headers)+len(names))
	maps.Copy(all, headers)
	for _, name := range names {
		if _, set := headers[name]; set || e.Metadata[name] != "" {
			continue
		}
		value, err := inheritedValue(ctx, name)
		if err != nil {
			return nil, err
		}
		all[name] = value
	}
	return all, nil
}

// inheritedValue returns a header of the event being handled or, in the context of a whole batch,
// the value that all its events share. If they differ, the error makes the bus split the batch.
func inheritedValue(ctx context.Context, name string) (value string, err error) {
	if p, ok := ctx.Value(envelopeKey{}).(*parsed); ok {
		return p.header(name), nil
	}
	for i, msg := range batchctx.Messages(ctx) {
		next := Header(msg.Context(), name)
		if i > 0 && next != value {
			return "", Disclose(fmt.Errorf("header %q propagates, but differs among the events of the batch: "+
				"pass one event's context from bus.Each or bus.Contexts, or set the header with event.WithHeader: %w", name, ErrInvalid))
		}
		value = next
	}
	return value, nil
}

// PropagatedHeaders returns the headers that new events inherit from the event being handled, or
// nil. A saga stores them for steps that run in a later delivery.
func (internals) PropagatedHeaders(ctx context.Context) (headers map[string]string) {
	for _, name := range header.Propagated(ctx) {
		if value := Header(ctx, name); value != "" {
			if headers == nil {
				headers = make(map[string]string)
			}
			headers[name] = value
		}
	}
	return headers
}
