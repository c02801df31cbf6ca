package jsonfields

import (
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

// ownsForm reports whether rt has marshal methods, so that its fields do not say what its JSON has.
var ownsForm = cached(func(rt reflect.Type) bool { return WritesItself(rt) || readsItself(rt) })

// Missing returns the paths of the required fields of rt that the JSON in data lacks. A null counts as
// missing unless the Go type can be nil. Missing does not look into types with their own marshal
// methods. The paths contain nothing from data, so they can be logged.
func Missing(rt reflect.Type, data []byte) ([]string, error) {
	var m missing
	err := m.search(rt, data)
	return m.found, err
}

// Renamed finds signs that the JSON in data, from which v was decoded, has other names than the type of v.
// lacking has the paths of the absent fields in each object that also has an unknown member. Only required
// fields that cannot be nil count, and a null counts as present. foreign is true if the outermost object has
// members and its struct has fields, but they share no name.
//
// Renamed parses data only if v is zero, or has a zero in such a field.
func Renamed(v reflect.Value, data []byte) (lacking []string, foreign bool) {
	if !v.IsZero() && !hasZero(v) {
		return nil, false
	}
	m := missing{onlyRenamed: true}
	_ = m.search(v.Type(), data) // an event without data has no names
	return m.found, m.foreign
}

// needsValue reports whether a zero in f may stand for a value that has not arrived.
func (f *Field) needsValue() bool { return f.Required() && !canBeNil(f.Type) }

// hasZero reports whether v has a zero in a field that needs a value, at any depth.
func hasZero(v reflect.Value) bool {
	if !mayHaveFields(v.Type()) {
		return false
	}
	switch v.Kind() { //nolint:exhaustive // the others contain no fields
	case reflect.Pointer:
		return !v.IsNil() && hasZero(v.Elem())
	case reflect.Slice, reflect.Array:
		for i := range v.Len() { // Seq2 would allocate
			if hasZero(v.Index(i)) {
				return true
			}
		}
	case reflect.Map:
		for entry := v.MapRange(); entry.Next(); {
			if hasZero(entry.Value()) {
				return true
			}
		}
	case reflect.Struct:
		for _, f := range Fields(v.Type()) {
			if field, err := v.FieldByIndexErr(f.index); err == nil && (f.needsValue() && field.IsZero() || hasZero(field)) {
				return true
			}
		}
	}
	return false
}

// mayHaveFields is false for scalars, for lists and maps of scalars, and for types with marshal methods.
func mayHaveFields(rt reflect.Type) bool {
	return isComposite(rt) && (rt.Kind() == reflect.Struct || isComposite(rt.Elem())) && !ownsForm(rt)
}

func isComposite(rt reflect.Type) bool {
	k := rt.Kind()
	return k == reflect.Struct || k == reflect.Pointer || k == reflect.Slice || k == reflect.Array || k == reflect.Map
}

type missing struct {
	onlyRenamed bool // see [Renamed]

	path, found []string
	foreign     bool
}

func (m *missing) search(rt reflect.Type, data []byte) error {
	var value any
	if err := decodeNumbers(data, &value); err != nil { // a float64 cannot hold every number
		return err
	}
	m.value(rt, value)
	slices.Sort(m.found)
	return nil
}

func (m *missing) add(last string) {
	path := strings.TrimPrefix(strings.Join(m.path[max(0, len(m.path)-maxPath):], "")+last, ".")
	if len(m.found) < maxMissing && !slices.Contains(m.found, path) {
		m.found = append(m.found, path)
	}
}

func (m *missing) enter(part string, rt reflect.Type, value any) {
	if value == nil {
		if !m.onlyRenamed && !allowsNull(rt) {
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
	present, hasUnknown := make([]bool, len(fields)), false
	for name, v := range object {
		i := named(fields, name)
		if i < 0 {
			hasUnknown = true
			continue
		}
		present[i] = true
		if v != nil || fields[i].Required() {
			m.enter("."+fields[i].JSON, fields[i].Type, v)
		}
	}
	if len(m.path) == 0 {
		m.foreign = hasUnknown && len(fields) > 0 && !slices.Contains(present, true)
	}
	for i, f := range fields {
		if !present[i] && f.Required() && (!m.onlyRenamed || hasUnknown && f.needsValue()) {
			m.add("." + f.JSON)
		}
	}
}
