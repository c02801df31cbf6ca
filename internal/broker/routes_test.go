package broker

import (
	"testing"
)

func TestOnlyTransportsThatATopicHasReachedCountAsUsed(t *testing.T) {
	t.Parallel()
	moving, moved := Route{Transport: "b", From: "a"}, Route{Transport: "b"}
	for name, c := range map[string]struct {
		configured, stored Route
		want               string
	}{
		"no change":                  {Route{Transport: "a"}, Route{}, "a"},
		"before the deployment":      {moving, Route{}, "a"},
		"during the change":          {moving, moving, "ab"},
		"after the change":           {moved, moving, "b"},
		"a route for the first time": {moved, Route{}, ""},
		"before the way back":        {Route{Transport: "a", From: "b"}, moving, "b"},
	} {
		got := ""
		for _, one := range c.configured.Names() {
			if c.configured.HasUsed(one, c.stored, "a") {
				got += one
			}
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
