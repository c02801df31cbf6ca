package input_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/safetext/input"
)

func TestReadStopsAfterTheLimit(t *testing.T) {
	t.Parallel()
	r := strings.NewReader("123456789")
	if _, err := input.Read(r, 4); !errors.Is(err, input.ErrTooLarge) {
		t.Error(err)
	}
	if rest, err := input.Read(r, 4); err != nil || string(rest) != "6789" {
		t.Errorf("%q, %v", rest, err)
	}
}

func FuzzMeasure(f *testing.F) {
	f.Add([]byte(`{"a[\"":[[1, 2],{}],"\\":{"b":null}}`))
	f.Add([]byte(`]]"[`))
	f.Fuzz(func(t *testing.T, text []byte) {
		got := input.Measure(text)
		var indented bytes.Buffer
		if len(text) > 2000 || json.Indent(&indented, text, "", "  ") != nil {
			return
		}
		depth, deepest := 0, 0
		dec := json.NewDecoder(bytes.NewReader(text))
		dec.UseNumber()
		for token, err := dec.Token(); err == nil; token, err = dec.Token() {
			switch token {
			case json.Delim('['), json.Delim('{'):
				depth++
			case json.Delim(']'), json.Delim('}'):
				depth--
			}
			deepest = max(deepest, depth)
		}
		if added := int64(indented.Len() - len(text)); got.Depth != deepest || got.Indentation < added {
			t.Fatalf("%+v, want the depth %d and at least %d bytes", got, deepest, added)
		}
	})
}

func FuzzPasted(f *testing.F) {
	f.Add("```yaml\na:\u00a0“b” # c\u200b\n'\xff")
	f.Fuzz(func(t *testing.T, text string) {
		for _, c := range input.Pasted([]byte(text)) {
			if c.Line < 1 || c.Line > 1+strings.Count(text, "\n") || c.Remedy == "" {
				t.Fatalf("%+v", c)
			}
		}
		quoted, _ := json.Marshal(text)
		if causes := input.Pasted(quoted); causes != nil {
			t.Fatalf("%v inside a string", causes)
		}
	})
}
