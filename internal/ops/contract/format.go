package contract

import (
	"encoding"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/google/jsonschema-go/jsonschema"

	"github.com/seambus/seambus/internal/events/jsonfields"
)

// currentFormat is the [Contract].Format that [Of] returns.
const currentFormat = 2

// inFirstFormat returns c as the first format's rules derive it from the same Go types.
func (c *Contract) inFirstFormat() *Contract {
	types := maps.Clone(c.Types)
	for wire := range types {
		if t, ok := c.FirstFormat[wire]; ok {
			types[wire] = t
		}
	}
	return &Contract{Topic: c.Topic, Types: types}
}

// keepFirstFormat stores the first format of a type, if that differs from the current one.
func (c *Contract) keepFirstFormat(wire string, t Type) {
	if reflect.DeepEqual(t, c.Types[wire]) {
		return
	}
	if c.FirstFormat == nil {
		c.FirstFormat = make(map[string]Type)
	}
	c.FirstFormat[wire] = t
}

// sameFormat returns both contracts in one format. Otherwise a schema that only became more exact
// would look like a changed event. It reports the types whose comparison is less exact then.
func (c *comparison) sameFormat(before, after *Contract) (_, _ *Contract) {
	if (before.Format < currentFormat) == (after.Format < currentFormat) {
		return before, after
	}
	for _, wire := range slices.Sorted(maps.Keys(before.Types)) {
		_, was := before.FirstFormat[wire]
		if _, is := after.FirstFormat[wire]; was || is {
			c.change.Type = wire
			c.add(AnyOrder, "not fully checked", "a contract file in the first format does not describe this type exactly",
				"Write the file again before you change the type")
		}
	}
	return before.inFirstFormat(), after.inFirstFormat()
}

// ownInFirstFormat is [inference.own] of that format. Do not correct it: files contain its results.
func ownInFirstFormat(rt reflect.Type) *jsonschema.Schema {
	switch values := plain(listed(rt)); {
	case rt == reflect.TypeFor[time.Time]():
		return &jsonschema.Schema{Type: "string", Format: "date-time"}
	case rt == reflect.TypeFor[json.Number]():
		return &jsonschema.Schema{Type: "number"}
	case len(values) > 0:
		return &jsonschema.Schema{Enum: values}
	case jsonfields.Has[json.Marshaler](rt):
		return &jsonschema.Schema{}
	case jsonfields.Has[encoding.TextMarshaler](rt):
		return &jsonschema.Schema{Type: "string", Format: textFormat(rt)}
	case isBytes(rt):
		return base64Text()
	}
	return nil
}

// keyInFirstFormat is [inference.key] of that format.
func keyInFirstFormat(rt reflect.Type) *jsonschema.Schema {
	switch s := ownInFirstFormat(rt); {
	case rt.Kind() == reflect.String && (s == nil || s.Enum == nil):
		return nil
	case s != nil && (s.Type == "string" || rt.Kind() == reflect.String):
		return s
	}
	return quoted(number(rt))
}
