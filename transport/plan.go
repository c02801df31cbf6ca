package transport

import "context"

// Planner is an optional interface for [Settings] that implement [Creator]. `seambus create
// --dry-run` uses it to preview changes.
type Planner interface {
	// Plan returns what CreateMissing would create or change for the same needs, in any order,
	// without changing anything. It reports what it cannot determine to needs.Warn. As for an
	// [Examiner], needs.Database may return nil. Otherwise, the rules of CreateMissing apply.
	Plan(ctx context.Context, needs Needs) ([]Resource, error)
}

// Resource is a topic, a queue or another object on a broker.
type Resource struct {
	// Kind is the broker's term for the resource, in lowercase, such as "topic" or "queue".
	Kind string `json:"kind"`
	// Name is its name on the broker.
	Name string `json:"name"`
	// Settings uses the broker's names and units, and omits values that keep the broker's default.
	// The values must be encodable as JSON, and must not contain secrets.
	Settings map[string]any `json:"settings,omitempty"`
	// Exists is true if the resource already exists, and only Settings would change.
	Exists bool `json:"exists,omitempty"`
}
