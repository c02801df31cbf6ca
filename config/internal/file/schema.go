package file

import (
	"encoding/json"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/transport"
)

// schema is a part of a JSON Schema, in the order in which it is written.
type schema struct {
	Ref         string             `json:"$ref,omitempty"`
	Schema      string             `json:"$schema,omitempty"`
	ID          string             `json:"$id,omitempty"`
	Title       string             `json:"title,omitempty"`
	Description string             `json:"description,omitempty"`
	Type        any                `json:"type,omitempty"`
	Const       any                `json:"const,omitempty"`
	Enum        []string           `json:"enum,omitempty"`
	Pattern     string             `json:"pattern,omitempty"`
	Minimum     json.Number        `json:"minimum,omitempty"`
	Maximum     json.Number        `json:"maximum,omitempty"`
	Default     any                `json:"default,omitempty"`
	AnyOf       []*schema          `json:"anyOf,omitempty"`
	Items       *schema            `json:"items,omitempty"`
	Required    []string           `json:"required,omitempty"`
	Properties  map[string]*schema `json:"properties,omitempty"`
	Most        int                `json:"maxProperties,omitempty"`
	Least       int                `json:"minProperties,omitempty"`
	Others      any                `json:"additionalProperties,omitempty"`
}

const (
	durationPattern  = `^(0|([0-9]+d)?([0-9.]+(ns|us|µs|ms|s|m|h))*)$`
	sizePatternText  = `^[0-9]+ ?(B|KB|MB|GB|KiB|MiB|GiB)$`
	referencePattern = `\$\{(env|file):[^{}]+\}`
)

// Schema returns the JSON Schema of a configuration with these transports. Editors use it to
// complete and check the file. Its text is the same at each call.
func Schema(config any, drivers []transport.Driver) ([]byte, error) {
	s := object(reflect.ValueOf(config), drivers)
	s.Schema, s.Title = "https://json-schema.org/draft/2020-12/schema", "Seambus configuration"
	s.Properties["version"] = &schema{AnyOf: []*schema{{Const: fileVersion}, referenceSchema()}, Description: s.Properties["version"].Description}
	s.Properties["transports"].Others = &schema{Ref: "#/properties/transport"}
	text, err := json.MarshalIndent(s, "", "  ")
	return append(text, '\n'), err
}

// object describes a struct, whose values are defaults.
func object(v reflect.Value, drivers []transport.Driver) *schema {
	s := &schema{Type: "object", Properties: make(map[string]*schema), Others: false}
	for _, f := range fields(v.Type()) {
		p := describe(v.FieldByIndex(f.index), f, drivers)
		p.Description = f.doc
		s.Properties[f.name] = p
		if f.is("required") {
			s.Required = append(s.Required, f.name)
		} else {
			p.allowEmpty()
		}
	}
	return s
}

// allowEmpty lets s accept a key without a value.
func (s *schema) allowEmpty() *schema {
	switch kinds := s.Type.(type) {
	case string:
		s.Type = []string{kinds, "null"}
	case []string:
		s.Type = slices.Concat(kinds, []string{"null"})
	default:
		s.AnyOf = append(s.AnyOf, &schema{Type: "null"})
	}
	return s
}

func referenceSchema() *schema { return &schema{Type: "string", Pattern: referencePattern} }

// describe describes a value that may be the default of its field.
func describe(v reflect.Value, f field, drivers []transport.Driver) *schema {
	switch t := v.Type(); {
	case isTransport(t):
		return describeTransport(drivers)
	case f.is("none"):
		return &schema{AnyOf: []*schema{{Const: "none"}, referenceSchema(), object(reflect.Zero(t.Elem()), drivers)}}
	case f.optionalBlock():
		s := object(reflect.Zero(t.Elem()), drivers)
		s.Type, s.Pattern = []string{"object", "boolean", "string"}, referencePattern
		return s
	case t.Kind() == reflect.Pointer:
		return describe(reflect.Zero(t.Elem()), f, drivers)
	case isLink(t):
		return &schema{Type: "string", Pattern: `^(postgres|postgresql|mysql|mariadb|sqlite)://|` + referencePattern}
	case t == secretType:
		return &schema{Type: "string", Pattern: `^` + referencePattern}
	case block(t):
		return object(v, drivers)
	case t.Kind() == reflect.Map:
		return &schema{Type: "object", Others: describe(reflect.Zero(t.Elem()), field{typ: t.Elem()}, drivers).allowEmpty()}
	case t.Kind() == reflect.Slice:
		return &schema{Type: []string{"array", "string"}, Items: describe(reflect.Zero(t.Elem()), field{typ: t.Elem()}, drivers)}
	default:
		return describeScalar(v, f)
	}
}

func describeScalar(v reflect.Value, f field) *schema {
	var s schema
	switch {
	case v.Type() == durationType:
		s = schema{Type: []string{"string", "integer"}, Pattern: durationPattern + "|" + referencePattern, Minimum: "0", Maximum: "0"}
	case f.is("size"):
		s = schema{Type: "string", Pattern: sizePatternText + "|" + referencePattern}
	case v.Kind() == reflect.String && len(f.enum) > 0:
		s = schema{Type: "string", AnyOf: []*schema{{Enum: f.enum}, {Pattern: referencePattern}}}
	case v.Kind() == reflect.String:
		s = schema{Type: []string{"string", "number"}}
	case v.Kind() == reflect.Bool:
		s = schema{Type: []string{"boolean", "string"}, Pattern: referencePattern}
	case v.Kind() == reflect.Float64:
		s = schema{Type: []string{"number", "string"}, Pattern: referencePattern, Minimum: json.Number(f.min), Maximum: json.Number(f.max)}
	default:
		s = schema{Type: []string{"integer", "string"}, Pattern: referencePattern, Minimum: json.Number(f.min), Maximum: json.Number(f.max)}
	}
	if v.IsZero() {
		return &s
	}
	switch {
	case v.Type() == durationType:
		s.Default = Brief(time.Duration(v.Int()).String())
	case f.is("size"):
		s.Default = writtenSize(v.Int())
	default:
		s.Default = v.Interface()
	}
	return &s
}

func writtenSize(n int64) string {
	units := []string{"GiB", "MiB", "KiB", "GB", "MB", "KB"}
	i := slices.IndexFunc(units, func(u string) bool { return n%sizes[u] == 0 })
	if i < 0 {
		return strconv.FormatInt(n, 10) + "B"
	}
	return strconv.FormatInt(n/sizes[units[i]], 10) + units[i]
}

func describeTransport(drivers []transport.Driver) *schema {
	blocks := &schema{Type: "object", Properties: make(map[string]*schema), Least: 1, Most: 1, Others: false}
	var schemes []string
	for settings := range settingsOf(drivers) {
		schemes = append(schemes, broker.SettingsOf(settings).URLSchemes()...)
		blocks.Properties[settings.Scheme()] = object(reflect.ValueOf(settings).Elem(), drivers).allowEmpty()
	}
	link := &schema{Type: "string", Pattern: `^(` + strings.Join(schemes, "|") + `)(://|$)|^[a-z][a-z0-9-]*$|` + referencePattern}
	return &schema{AnyOf: []*schema{link, blocks}}
}

var zeros = regexp.MustCompile(`(\d[hm])(0m)?0s\b`)

// Brief shortens durations to the form that people write in a file: 1h0m0s becomes 1h.
func Brief(text string) string { return zeros.ReplaceAllString(text, "$1") }
