package contract

import (
	"encoding"
	"encoding/json"
	"math/big"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/google/jsonschema-go/jsonschema"

	"github.com/seambus/seambus/internal/events/jsonfields"
)

// enumerated is implemented by types that have a fixed set of values.
type enumerated interface{ Enum() []any }

// unbounded is the format of numbers that keep all their digits.
const unbounded = "unbounded"

// allButNull describes a type whose UnmarshalJSON refuses null. Other types ignore a null.
var allButNull = []string{"array", "boolean", "number", "object", "string"}

func refusesNull(s *jsonschema.Schema) bool { return slices.Equal(s.Types, allButNull) }

// own returns the schema of a type that has its own JSON form, and otherwise nil.
func (in *inference) own(rt reflect.Type, place string) *jsonschema.Schema {
	switch {
	case rt.Kind() == reflect.Pointer, rt.Kind() == reflect.Interface:
		return nil
	case in.firstFormat:
		return ownInFirstFormat(rt)
	case rt == reflect.TypeFor[time.Time]():
		return &jsonschema.Schema{Type: "string", Format: "date-time"}
	case rt == reflect.TypeFor[json.Number]():
		return &jsonschema.Schema{Type: "number", Format: unbounded}
	case rt == reflect.TypeFor[big.Int]():
		return &jsonschema.Schema{Type: "integer", Format: unbounded}
	}
	if values := enumValues(rt); len(values) > 0 {
		return &jsonschema.Schema{Enum: values}
	}
	switch {
	case jsonfields.WritesJSON(rt) && (place == "" || rt == reflect.TypeFor[json.RawMessage]()):
		return &jsonschema.Schema{} // an event's Go type may be renamed
	case jsonfields.WritesJSON(rt) && jsonfields.RefusesNull(rt):
		return &jsonschema.Schema{Types: slices.Clone(allButNull), Format: typeName(rt)}
	case jsonfields.WritesJSON(rt):
		return &jsonschema.Schema{Format: typeName(rt)} // it may write any JSON, so only its name shows a change
	case jsonfields.WritesText(rt), rt.Kind() == reflect.String:
		return &jsonschema.Schema{Type: "string", Format: textFormat(rt)}
	case isBytes(rt) && !jsonfields.WritesItself(rt.Elem()):
		return base64Text()
	}
	return nil
}

// typeName returns the name of rt as Go 1.26 prints it. In Go 1.27 json.RawMessage is an alias, so the name
// of a generic type would differ from that in a contract file.
func typeName(rt reflect.Type) string {
	return strings.ReplaceAll(rt.String(), "encoding/json/jsontext.Value", "encoding/json.RawMessage")
}

func isBytes(rt reflect.Type) bool {
	return rt.Kind() == reflect.Slice && rt.Elem().Kind() == reflect.Uint8
}

func base64Text() *jsonschema.Schema {
	return &jsonschema.Schema{Types: []string{"null", "string"}, ContentEncoding: "base64"}
}

// key returns the schema of the keys of a map, or nil if every text is allowed. For keys,
// encoding/json ignores MarshalJSON, and MarshalText of string types.
func (in *inference) key(rt reflect.Type) *jsonschema.Schema {
	if in.firstFormat {
		return keyInFirstFormat(rt)
	}
	names := enumKeys(rt)
	if rt.Kind() != reflect.String && !jsonfields.MarshalsText(rt) {
		if len(names) == 0 {
			return quoted(number(rt))
		}
		for i, name := range names {
			names[i] = json.Number(name.(string))
		}
		return quoted(&jsonschema.Schema{Enum: plain(names)})
	}
	if len(names) > 0 {
		return &jsonschema.Schema{Enum: names}
	}
	if rt.Kind() == reflect.Pointer && jsonfields.ReadsAsKey(rt) {
		rt = rt.Elem()
	}
	if format := textFormat(rt); format != "" {
		return &jsonschema.Schema{Type: "string", Format: format}
	}
	return nil
}

// listed returns the result of rt's method Enum, if it has one.
func listed(rt reflect.Type) (values []any) {
	if e, ok := reflect.TypeAssert[enumerated](reflect.New(rt)); ok {
		callSample(func() string { values = e.Enum(); return "" }) // the method may belong to a nil embedded pointer
	}
	return values
}

// typed converts an untyped integer constant in an enum to rt.
func typed(value any, rt reflect.Type) any {
	if _, ok := value.(int); ok && number(rt) != nil && jsonfields.WritesText(rt) {
		return reflect.ValueOf(value).Convert(rt).Interface()
	}
	return value
}

// enumValues returns the values of an enum as the codec writes them.
func enumValues(rt reflect.Type) (values []any) {
	for _, v := range listed(rt) {
		if rt.Kind() == reflect.Struct && !jsonfields.WritesItself(rt) && reflect.TypeOf(v) != rt {
			return nil // Enum belongs to an embedded type
		}
		values = append(values, jsonfields.Addressable(typed(v, rt)))
	}
	return plain(values)
}

// enumKeys returns the values of an enum as the codec writes them as keys of a map.
func enumKeys(rt reflect.Type) (names []any) {
	for _, value := range listed(rt) {
		if name, ok := jsonfields.KeyName(typed(value, rt)); ok {
			names = append(names, name)
		}
	}
	return names
}

// textFormat returns the format of the strings that a type with MarshalText accepts. It is empty if
// the type accepts any text. A type whose format has no common name is named itself.
func textFormat(rt reflect.Type) string {
	accepts := func(text string) bool {
		var err error
		_, ok := callSample(func() string {
			if u, is := reflect.TypeAssert[encoding.TextUnmarshaler](reflect.New(rt)); is {
				err = u.UnmarshalText([]byte(text))
			}
			return ""
		})
		return ok && err == nil
	}
	if accepts("~ any text") {
		return ""
	}
	for _, f := range [...]struct{ name, sample string }{
		{"uuid", "0190163d-8694-739b-aea5-966c26f8ad91"}, {"date-time", "2006-01-02T15:04:05Z"}, {"date", "2006-01-02"},
		{"ip", "2001:db8::1"}, {"uri", "https://example.com/a?b=c"},
	} {
		if accepts(f.sample) {
			return f.name
		}
	}
	return typeName(rt)
}

// plain returns values as they are after encoding and decoding as JSON. A contract from Go types
// then equals one that was read from a file.
func plain(values []any) []any {
	var out []any
	if data, err := json.Marshal(values); err == nil {
		_ = json.Unmarshal(data, &out) // Marshal wrote valid JSON
	}
	return out
}
