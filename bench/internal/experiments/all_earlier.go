//go:build earlier

package experiments

import "github.com/seambus/seambus/bench/internal/frame"

// All returns nothing, because a build with an earlier release runs only as a [Replica].
func All() []frame.Experiment { return nil }
