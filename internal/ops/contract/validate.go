package contract

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/google/jsonschema-go/jsonschema"
)

// Validator returns a function that checks a payload against the schema of a type. It returns an error if
// the contract lacks the type, or if its payloads are not JSON.
func (c *Contract) Validator(wire string) (func(payload []byte) error, error) {
	t, listed := c.Types[wire]
	switch {
	case !listed:
		return nil, fmt.Errorf("the contract of topic %q has no type %.80q: choose from %q", c.Topic, wire, slices.Sorted(maps.Keys(c.Types)))
	case t.ContentType != "":
		return nil, fmt.Errorf("type %q has the content type %.80q, want JSON: publish it from a program", wire, t.ContentType)
	}
	resolved, err := t.Schema.Resolve(nil)
	if err != nil {
		return nil, fmt.Errorf("the schema of type %q: %w", wire, err)
	}
	return func(payload []byte) error {
		var value, written any
		dec := json.NewDecoder(bytes.NewReader(payload))
		dec.UseNumber()
		if err := cmp.Or(json.Unmarshal(payload, &value), dec.Decode(&written)); err != nil {
			return err
		}
		return cmp.Or(resolved.Validate(value), checkNotation(t.Schema, written, ""))
	}, nil
}

// checkNotation finds what package jsonschema accepts, but a consumer cannot decode: an integer such as
// 12.0, and a time in another form. It does not follow the references of recursive types.
func checkNotation(s *jsonschema.Schema, value any, path string) (err error) {
	if s == nil {
		return nil
	}
	switch v := value.(type) {
	case json.Number:
		if integer := s.Type == "integer" || slices.Contains(s.Types, "integer"); integer && strings.ContainsAny(v.String(), ".eE") {
			return fmt.Errorf("field %q is %.40s: write the integer with digits only", path, v)
		}
	case string:
		if s.Format == "date-time" && new(time.Time).UnmarshalText([]byte(v)) != nil {
			return fmt.Errorf("field %q is %.40q: write a time such as 2026-01-31T12:00:00Z", path, v)
		}
	case []any:
		for i := 0; i < len(v) && err == nil; i++ {
			err = checkNotation(s.Items, v[i], fmt.Sprintf("%s[%d]", path, i))
		}
	case map[string]any:
		for name, field := range v {
			err = cmp.Or(err, checkNotation(cmp.Or(s.Properties[name], s.AdditionalProperties), field, strings.TrimPrefix(path+"."+name, ".")))
		}
	}
	return err
}
