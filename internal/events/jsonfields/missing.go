package jsonfields

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"time"
)

// Limits of the paths in errors.
const (
	maxMissing = 20
	maxPath    = 16 // parts
)

// NeedsNoData reports whether rt is a struct without required fields, so that {} is a whole value.
func NeedsNoData(rt reflect.Type) bool {
	return rt.Kind() == reflect.Struct && !ownsForm(rt) && !slices.ContainsFunc(Fields(rt), (*Field).Required)
}

// OwnsForm reports whether rt has marshal methods, so that its fields do not say what its JSON has.
func OwnsForm(rt reflect.Type) bool { return ownsForm(rt) }

var ownsForm = cached(func(rt reflect.Type) bool { return WritesItself(rt) || readsItself(rt) })

// Missing returns the paths of the required fields of rt that the JSON in data lacks. A null counts as
// missing unless the Go type can be nil. Missing does not look into types with their own marshal
// methods. The paths contain nothing from data, so they can be logged.
func Missing(rt reflect.Type, data []byte) ([]string, error) {
	m, err := findMissing(rt, data, false)
	slices.Sort(m.found)
	return m.found, err
}

// MissingValues is [Missing] without the fields that can be nil. Invalid JSON lacks nothing.
func MissingValues(rt reflect.Type, data []byte) []string {
	m, _ := findMissing(rt, data, true)
	slices.Sort(m.found)
	return m.found
}

// HidesFields reports whether data has an object into which [Missing] does not look, because its struct
// has marshal methods.
func HidesFields(rt reflect.Type, data []byte) bool {
	m, _ := findMissing(rt, data, false) // invalid JSON has no objects
	return m.hidden
}

func findMissing(rt reflect.Type, data []byte, onlyValues bool) (m missing, _ error) {
	m.onlyValues = onlyValues
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.UseNumber() // a float64 cannot hold every number
	var value any
	if err := dec.Decode(&value); err != nil {
		return m, err
	}
	m.value(rt, value)
	return m, nil
}

type missing struct {
	path, found []string
	hidden      bool
	onlyValues  bool // a field that can be nil is not required
}

func (m *missing) add(last string) {
	path := strings.TrimPrefix(strings.Join(m.path[max(0, len(m.path)-maxPath):], "")+last, ".")
	if len(m.found) < maxMissing && !slices.Contains(m.found, path) {
		m.found = append(m.found, path)
	}
}

func (m *missing) enter(part string, rt reflect.Type, value any) {
	if value == nil {
		if !allowsNull(rt) {
			m.add(part)
		}
		return
	}
	m.path = append(m.path, part)
	m.value(rt, value)
	m.path = m.path[:len(m.path)-1]
}

func canBeNil(rt reflect.Type) bool {
	return slices.Contains([]reflect.Kind{reflect.Pointer, reflect.Slice, reflect.Map, reflect.Interface}, rt.Kind())
}

func allowsNull(rt reflect.Type) bool {
	return canBeNil(rt) || rt != reflect.TypeFor[time.Time]() && (WritesJSON(rt) || readsJSON(rt))
}

func (m *missing) value(rt reflect.Type, value any) {
	list, _ := value.([]any)
	object, _ := value.(map[string]any)
	if list == nil && object == nil {
		return
	}
	if rt.Kind() != reflect.Pointer && ownsForm(rt) {
		m.hidden = m.hidden || object != nil && rt.Kind() == reflect.Struct
		return
	}
	switch rt.Kind() { //nolint:exhaustive // the others contain no fields
	case reflect.Pointer:
		m.value(rt.Elem(), value)
	case reflect.Slice, reflect.Array:
		for _, v := range list {
			m.enter("[]", rt.Elem(), v)
		}
	case reflect.Map:
		for _, v := range object {
			m.enter("{}", rt.Elem(), v)
		}
	case reflect.Struct:
		m.object(Fields(rt), object)
	}
}

func (m *missing) object(fields []*Field, object map[string]any) {
	present := make([]bool, len(fields))
	for name, v := range object {
		if i := named(fields, name); i >= 0 && (v != nil || fields[i].Required()) {
			present[i] = true
			m.enter("."+fields[i].JSON, fields[i].Type, v)
		}
	}
	for i, f := range fields {
		if !present[i] && f.Required() && (!m.onlyValues || !canBeNil(f.Type)) {
			m.add("." + f.JSON)
		}
	}
}
