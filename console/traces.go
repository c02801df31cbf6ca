package console

import (
	"fmt"
	"strings"

	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/ops/trail"
)

// WithTraceURL makes each trace id a link to your tracing system. pattern is an http or https URL in
// which {trace_id} stands for the id, such as "https://jaeger.example.com/trace/{trace_id}". By
// default, and with an empty pattern, ids are plain text. [Handler] refuses any other pattern.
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
