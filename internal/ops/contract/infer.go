package contract

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net/url"
	"reflect"
	"slices"
	"strings"

	"github.com/google/jsonschema-go/jsonschema"

	"github.com/seambus/seambus/internal/events/jsonfields"
)

// infer returns the schema of the JSON that encoding/json writes for rt. The schema allows
// additional fields everywhere, because consumers ignore them.
func infer(rt reflect.Type, firstFormat bool) (*jsonschema.Schema, error) {
	in := inference{outer: make(map[reflect.Type]string), referred: make(map[string]bool), firstFormat: firstFormat}
	s := in.value(rt, "")
	return s, errors.Join(in.errs...)
}

// inference builds a schema. jsonschema.For cannot do this: it refuses recursive types and maps with
// numbers as keys, and describes nil maps, pointers to enums and the option "string" wrongly.
type inference struct {
	// outer holds the types around the value that is being described, with their places in the
	// schema. If a type contains itself, its inner schema refers to the outer one.
	outer       map[reflect.Type]string
	referred    map[string]bool // places that a schema refers to
	firstFormat bool            // see Contract.FirstFormat
	errs        []error
}

// value returns the schema of values of type rt. place is the JSON pointer of this schema.
func (in *inference) value(rt reflect.Type, place string) *jsonschema.Schema {
	if outer, ok := in.outer[rt]; ok {
		in.referred[outer] = true
		return &jsonschema.Schema{Ref: "#" + (&url.URL{Fragment: outer}).EscapedFragment()}
	}
	if s := in.own(rt, place); s != nil {
		return s
	}
	if rt.Name() != "" {
		in.outer[rt] = place
		defer delete(in.outer, rt)
	}
	switch rt.Kind() { //nolint:exhaustive // the others have no JSON form
	case reflect.Pointer:
		return nullable(in.value(rt.Elem(), place))
	case reflect.Interface:
		return new(jsonschema.Schema)
	case reflect.Bool:
		return &jsonschema.Schema{Type: "boolean"}
	case reflect.String:
		return &jsonschema.Schema{Type: "string"}
	case reflect.Slice:
		return &jsonschema.Schema{Types: []string{"null", "array"}, Items: in.value(rt.Elem(), place+"/items")}
	case reflect.Array:
		return &jsonschema.Schema{Type: "array", Items: in.value(rt.Elem(), place+"/items"), MinItems: new(rt.Len()), MaxItems: new(rt.Len())}
	case reflect.Map:
		return &jsonschema.Schema{
			Types: []string{"null", "object"}, PropertyNames: in.key(rt.Key()),
			AdditionalProperties: in.value(rt.Elem(), place+"/additionalProperties"),
		}
	case reflect.Struct:
		return in.object(rt, place)
	}
	if s := number(rt); s != nil {
		return s
	}
	return in.refuse(rt, place)
}

func (in *inference) refuse(rt reflect.Type, place string) *jsonschema.Schema {
	field := strings.NewReplacer("/properties/", ".", "/items", "[]", "/additionalProperties", "{}").Replace(place)
	in.errs = append(in.errs, fmt.Errorf("field %q: encoding/json cannot encode %s: exclude the field with the tag `json:\"-\"`",
		strings.TrimPrefix(field, "."), rt))
	return new(jsonschema.Schema)
}

// object returns the schema of a struct.
func (in *inference) object(rt reflect.Type, place string) *jsonschema.Schema {
	s := &jsonschema.Schema{Type: "object"}
	for _, f := range jsonfields.Fields(rt) {
		if s.Properties == nil {
			s.Properties = make(map[string]*jsonschema.Schema)
		}
		name, required := f.JSON, f.Required()
		if in.firstFormat {
			name, required = cmp.Or(f.TagName, name), !f.Omitted
		}
		p := in.field(f, place+"/properties/"+strings.NewReplacer("~", "~0", "/", "~1").Replace(name))
		p.Description = f.Tag.Get("jsonschema")
		s.Properties[name] = p
		if required {
			s.Required = append(s.Required, name)
		}
	}
	slices.Sort(s.Required)
	return s
}

// field returns the schema of a struct field. An optional field is never null, because encoding/json
// omits it instead.
func (in *inference) field(f *jsonfields.Field, place string) *jsonschema.Schema {
	rt, pointer := f.Type, f.Type.Kind() == reflect.Pointer
	if pointer {
		rt = rt.Elem()
	}
	s := in.value(rt, place)
	if f.Quoted && isQuoted(rt) {
		s = quoted(s)
	}
	switch optional := f.Omitted; {
	case pointer && (!optional || refusesNull(s)):
		return nullable(s)
	case !in.firstFormat && in.referred[place]: // the inner values of a recursive list or map may be null
	case !in.firstFormat && !f.OmitEmpty && jsonfields.Has[interface{ IsZero() bool }](rt): // IsZero may be false for nil
	case optional && !pointer && len(s.Types) == 2 && s.Types[0] == "null":
		s.Type, s.Types = s.Types[1], nil
	}
	return s
}

// number returns the schema of a type of numbers, and nil for other types. Integers of 64 bits have no
// exact bounds in a schema: without a minimum they are signed, with the minimum 0 unsigned.
func number(rt reflect.Type) *jsonschema.Schema {
	switch rt.Kind() { //nolint:exhaustive // the others are not numbers
	case reflect.Int, reflect.Int64:
		return &jsonschema.Schema{Type: "integer"}
	case reflect.Uint, reflect.Uint64, reflect.Uintptr:
		return &jsonschema.Schema{Type: "integer", Minimum: new(0.0)}
	case reflect.Int8, reflect.Int16, reflect.Int32:
		limit := math.Ldexp(1, rt.Bits()-1)
		return &jsonschema.Schema{Type: "integer", Minimum: new(-limit), Maximum: new(limit - 1)}
	case reflect.Uint8, reflect.Uint16, reflect.Uint32:
		return &jsonschema.Schema{Type: "integer", Minimum: new(0.0), Maximum: new(math.Ldexp(1, rt.Bits()) - 1)}
	case reflect.Float64:
		return &jsonschema.Schema{Type: "number"}
	case reflect.Float32:
		return &jsonschema.Schema{Type: "number", Minimum: new(-maxFloat32), Maximum: new(maxFloat32)}
	}
	return nil
}

// maxFloat32 is the largest float32 as encoding/json writes it.
const maxFloat32 = 3.4028235e+38

// isQuoted reports whether the JSON option "string" changes values of type rt.
func isQuoted(rt reflect.Type) bool {
	return (rt.Kind() == reflect.String || rt.Kind() == reflect.Bool || number(rt) != nil) && !jsonfields.WritesItself(rt)
}

// quoted returns the schema of a string that contains JSON with the schema s.
func quoted(s *jsonschema.Schema) *jsonschema.Schema {
	return &jsonschema.Schema{Type: "string", ContentMediaType: "application/json", ContentSchema: s}
}

// nullable returns s, changed so that it allows null too.
func nullable(s *jsonschema.Schema) *jsonschema.Schema {
	switch {
	case s.Ref != "":
		return &jsonschema.Schema{AnyOf: []*jsonschema.Schema{{Type: "null"}, s}}
	case refusesNull(s):
		s.Types = append(s.Types, "null")
	case s.Type != "":
		s.Type, s.Types = "", []string{"null", s.Type}
	case s.Enum != nil && !slices.Contains(s.Enum, nil):
		s.Enum = append(s.Enum, nil)
	}
	return s
}
