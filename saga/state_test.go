package saga

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestUnknownFieldsSurviveAChange(t *testing.T) {
	t.Parallel()
	const list, knownList = `[{"a":1,"x":1},{"a":2,"x":2}]`, `[{"a":1},{"a":2}]`
	for name, c := range map[string][4]string{ // stored, known, changed, wanted
		"large number":        {`{"a":1,"x":9007199254740993}`, `{"a":1}`, `{"a":2}`, `{"a":2,"x":9007199254740993}`},
		"nested":              {`{"o":{"a":1,"x":1}}`, `{"o":{"a":1}}`, `{"o":{"a":2}}`, `{"o":{"a":2,"x":1}}`},
		"deleted key":         {`{"a":1,"x":1}`, `{"a":1}`, `{}`, `{"x":1}`},
		"set to nil":          {`{"o":{"x":1}}`, `{"o":{}}`, `{"o":null}`, `{"o":null}`},
		"new field":           {`{"a":1}`, `{"a":1,"b":0}`, `{"a":2,"b":0}`, `{"a":2,"b":0}`},
		"other case":          {`{"a":1}`, `{"A":1}`, `{"A":2}`, `{"A":2}`},
		"changed and added":   {list, knownList, `[{"a":5},{"a":2},{"a":3}]`, `[{"a":5,"x":1},{"a":2,"x":2},{"a":3}]`},
		"removed":             {list, knownList, `[{"a":2}]`, `[{"a":2,"x":2}]`},
		"inserted":            {list, knownList, `[{"a":0},{"a":1},{"a":2}]`, `[{"a":0},{"a":1,"x":1},{"a":2,"x":2}]`},
		"removed and changed": {list, knownList, `[{"a":5}]`, `[{"a":5}]`},
	} {
		if got := merge([]byte(c[0]), []byte(c[1]), []byte(c[2])); string(got) != c[3] {
			t.Errorf("%s: got %s, want %s", name, got, c[3])
		}
	}
}

func TestErrorsAboutAStateQuoteNoData(t *testing.T) {
	t.Parallel()
	type state struct{ Shares map[string]int }
	_, err := Saga[state]{}.decode([]byte(`{"Shares":{"ada@example.com":4711.5}}`), new(state))
	if want := "Shares{} is a JSON number, want int"; err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
	if _, err := encode(nil, nil, json.Number("x4711")); err == nil || strings.Contains(err.Error(), "4711") {
		t.Errorf("got %v, want an error without the value", err)
	}
}
