package main

import (
	"regexp"
	"slices"
	"testing"
	"testing/fstest"
)

func TestTestsAreFoundThroughHelpersOfAnyPackage(t *testing.T) {
	t.Parallel()
	got, err := find(fstest.MapFS{
		"kit/kit.go": {Data: []byte(`package kit
			const variable = "SERVER"
			func Open() { use(variable); Open() }
			func Other() {}`)},
		"a/a_test.go": {Data: []byte(`package a
			import renamed "github.com/seambus/seambus/kit"
			var cases = []func(){renamed.Open}
			type scene struct{}
			type other struct{ cases int }
			func (scene) run() { use(cases) }
			func (other) run() {}
			func TestByMethod() { scene{}.run() }
			func TestByUnknownReceiver() { renamed.Other().run() }
			func TestWithAnotherReceiver() { other{}.run() }
			func TestWithAFieldAndALocal() { cases := other{cases: 1}; use(cases.cases) }
			func TestByName() { use("SERVER", "SERVER") }
			func TestWithoutIt() { renamed.Other(); Open() }`)},
		"a/testdata/broken.go": {},
	}, regexp.MustCompile("SERVER"))
	if want := []string{"a TestByMethod", "a TestByName", "a TestByUnknownReceiver"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
}
