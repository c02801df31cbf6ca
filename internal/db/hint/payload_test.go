package hint

import (
	"slices"
	"strings"
	"testing"
)

// Processes of other releases read these texts.
func TestPayloadsKeepTheirFormat(t *testing.T) {
	t.Parallel()
	const all = "@5f:A:ffffffffffffffff "
	for _, c := range []struct {
		hints []Hint
		want  string
	}{
		{[]Hint{{"", Part(2)}}, "@5f:A:4 "},
		{[]Hint{{"orders", Part(0) | Part(4)}, {"bills", Part(64)}}, "@5f:A:11,2 orders bills"},
		{[]Hint{{"orders/shop-watch", Anything}}, all + "orders/shop-watch"},
		{[]Hint{everything}, all},
		{[]Hint{{"two words", Part(1)}}, all},
		{[]Hint{{strings.Repeat("x", 8000), Part(1)}}, all},
	} {
		if got := (message{"5f", "A", c.hints}).encode(); got != c.want {
			t.Errorf("got %.80q, want %q", got, c.want)
		}
	}
}

func TestEachPayloadMakesItsReceiversRead(t *testing.T) {
	t.Parallel()
	for payload, want := range map[string][]Hint{
		"@5f:A:11,2 orders bills": {{"orders", 0x11}, {"bills", 2}},
		"@5f:A:4:later ":          {{"", 4}},
		"@5f:A:1,2 orders":        {everything},
		"@5f:A:x orders":          {everything},
		"":                        {everything},
		"orders/shop-watch":       {everything},
	} {
		if got := decode(payload).hints; !slices.Equal(got, want) {
			t.Errorf("%q gives %+v, want %+v", payload, got, want)
		}
	}
}
