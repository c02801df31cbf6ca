package model

import "testing"

func TestAWrongComparisonIsAViolation(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		Comparison
		rule string
	}{
		{Comparison{Final: true, Applied: 2}, ""},
		{Comparison{Missing: []string{"a"}}, ""},
		{Comparison{Missing: []string{"b"}}, "reported as missing, but not lost"},
		{Comparison{Orphans: []string{"b"}}, "reported as lost by its producer"},
		{Comparison{Orphans: []string{"b"}, Late: 50}, ""},
		{Comparison{Orphans: []string{"b"}, Late: 90}, "reported as lost by its producer"},
		{Comparison{Final: true, Applied: 1, Unknown: 1}, "comparison has wrong counts"},
	} {
		h, got := good(), ""
		c.Group, c.Topic = "g", "t"
		h.Lost, h.Comparisons = []string{"a"}, []Comparison{c.Comparison}
		for _, v := range Check(h) {
			got += v.Rule
		}
		if got != c.rule {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
