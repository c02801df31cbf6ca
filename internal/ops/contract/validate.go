package contract

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/google/jsonschema-go/jsonschema"
)

// timePattern is the form in which encoding/json reads a time.
const timePattern = `^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$`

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
	schema := t.Schema.CloneSchemas()
	checkTimes(schema)
	resolved, err := schema.Resolve(nil)
	if err != nil {
		return nil, fmt.Errorf("the schema of type %q: %w", wire, err)
	}
	return func(payload []byte) error {
		var value any
		if err := json.Unmarshal(payload, &value); err != nil {
			return err
		}
		return resolved.Validate(value)
	}, nil
}

// checkTimes gives each time a pattern, because package jsonschema ignores formats.
func checkTimes(s *jsonschema.Schema) {
	if s.Format == "date-time" {
		s.Pattern = timePattern
	}
	for _, child := range children(s) {
		checkTimes(child)
	}
}
