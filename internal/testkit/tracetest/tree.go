package tracetest

import (
	"fmt"
	"slices"
	"strings"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"
)

// Tree returns the spans as an indented tree. Siblings are sorted by their start. A span whose
// parent is missing is a root.
func Tree(spans tracetest.SpanStubs) string {
	known := make(map[trace.SpanID]bool, len(spans))
	for _, s := range spans {
		known[s.SpanContext.SpanID()] = true
	}
	children := make(map[trace.SpanID][]tracetest.SpanStub)
	for _, s := range spans {
		parent := s.Parent.SpanID()
		if !known[parent] {
			parent = trace.SpanID{}
		}
		children[parent] = append(children[parent], s)
	}
	var b strings.Builder
	var show func(trace.SpanID, int)
	show = func(parent trace.SpanID, depth int) {
		level := children[parent]
		slices.SortStableFunc(level, func(a, b tracetest.SpanStub) int { return a.StartTime.Compare(b.StartTime) })
		for _, s := range level {
			b.WriteString(strings.Repeat("    ", depth) + line(s) + "\n")
			show(s.SpanContext.SpanID(), depth+1)
		}
	}
	show(trace.SpanID{}, 0)
	return b.String()
}

// line returns the span's name and its most important attributes.
func line(s tracetest.SpanStub) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s [%s]", s.Name, s.SpanKind)
	for _, show := range []struct {
		key  attribute.Key
		name string
	}{
		{"messaging.system", "system"}, {"messaging.consumer.group.name", "group"}, {"messaging.batch.message_count", "message_count"},
		{"attempt", "attempt"}, {"outcome", "outcome"},
	} {
		for _, a := range s.Attributes {
			if a.Key == show.key {
				fmt.Fprintf(&b, " %s=%s", show.name, a.Value.String())
			}
		}
	}
	if s.Status.Code == codes.Error {
		fmt.Fprintf(&b, " ERROR %q", s.Status.Description)
	}
	for _, e := range s.Events {
		fmt.Fprintf(&b, " event=%q", e.Name)
	}
	if len(s.Links) > 0 {
		fmt.Fprintf(&b, " links=%d", len(s.Links))
	}
	return b.String()
}
