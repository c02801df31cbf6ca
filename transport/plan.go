package transport

import "context"

// Planner may be implemented by [Settings] that are a [Creator]. `seambus create --dry-run` uses it.
type Planner interface {
	// Plan returns what CreateMissing would create or change with the same needs, in any order. It must
	// not create or change anything. It reports what it cannot find out to needs.Warn. needs.Database
	// may return nil, as for an [Examiner]. In all other respects Plan is like CreateMissing.
	Plan(ctx context.Context, needs Needs) ([]Resource, error)
}

// Resource is a topic, a queue or another part of a broker.
type Resource struct {
	// Kind is the broker's word for it, in lower case, such as "topic" or "queue".
	Kind string `json:"kind"`
	// Name is its name on the broker.
	Name string `json:"name"`
	// Settings have the names and the units of the broker. Those that keep the broker's default are
	// left out. The values must be encodable as JSON, and must not contain secrets.
	Settings map[string]any `json:"settings,omitempty"`
	// Exists is true if only these settings would change.
	Exists bool `json:"exists,omitempty"`
}
