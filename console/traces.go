package console

import (
	"fmt"
	"strings"

	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/ops/trail"
)

// WithTraceURL links each trace ID to your tracing system. The pattern is an http or https URL with
// the placeholder {trace_id}, such as "https://jaeger.example.com/trace/{trace_id}". By default, or
// if the pattern is empty, IDs are shown as plain text. [Handler] rejects any other pattern.
func WithTraceURL(pattern string) Option {
	return option(func(c *console) error {
		c.traceURL = trail.TraceURL(pattern)
		if err := c.traceURL.Check(); err != nil {
			return fmt.Errorf("the pattern of WithTraceURL %w", err)
		}
		return nil
	})
}

// TraceID returns the id of the trace in which the event was recorded, or "".
func (k kept) TraceID() string {
	for _, h := range k.Headers {
		// The header has a version, the trace's id, the span's id, and flags.
		if fields := strings.Split(h.Value, "-"); h.Name == header.TraceParent && len(fields) >= 4 {
			return fields[1]
		}
	}
	return ""
}
