package console

import (
	"maps"
	"slices"
)

// Routes returns the patterns of all pages and forms.
func Routes() []string { return slices.Sorted(maps.Keys(new(console).routes())) }
