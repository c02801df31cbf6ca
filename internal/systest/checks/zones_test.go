package checks_test

import (
	"slices"
	"testing"
)

// Windows has no zone files, and the image golang has only some.
func TestCommandAndImagesKnowAllTimeZones(t *testing.T) {
	t.Parallel()
	all := packages(t)
	for _, name := range []string{"cmd/cli", "cmd/seambus", "examples/service"} {
		hasZones := func(p goPackage) bool {
			return p.ImportPath == module+"/"+name && slices.Contains(p.Deps, "time/tzdata")
		}
		if !slices.ContainsFunc(all, hasZones) {
			t.Errorf("%s does not link time/tzdata", name)
		}
	}
}
