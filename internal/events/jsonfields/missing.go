package jsonfields

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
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
	if !json.Valid(data) { // a codec may accept text after the value
		if err := decodeNumbers(data, new(json.RawMessage)); err != nil {
			return nil, err
		}
	}
	m := missing{scanner: scanner{data: data}, event: rt}
	m.search()
	return m.found, nil
}

// Renamed finds signs that the JSON in data, from which v was decoded, uses other names than the
// type of v. optional is the producer's list from [Optional], or empty if it sent none.
//
// lacking contains the paths of the required fields that seem to be renamed. Such a field is absent
// (a null counts as present), its object has an unknown member, and one of these is true:
//
//   - That member is another spelling of the field's name.
//   - The producer's list does not cover the field.
//   - There is no list, the field cannot be nil, and its struct is not from a library.
//
// foreign is true if the outermost object has members and its struct has fields, but they share no
// name. Renamed reads data only if v is zero, or has a zero in a required field.
func Renamed(v reflect.Value, data []byte, optional string) (lacking []string, foreign bool) {
	if !v.IsZero() && !hasZero(v) {
		return nil, false
	}
	m := missing{scanner: scanner{data: data}, event: v.Type(), onlyRenamed: true, optional: optional}
	m.search()
	return m.found, m.foreign
}

// hasZero reports whether v has a zero in a required field, at any depth.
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
			if field, err := v.FieldByIndexErr(f.index); err == nil && (f.Required() && field.IsZero() || hasZero(field)) {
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

// missing compares a payload with the event type into which it was decoded.
type missing struct {
	scanner

	event       reflect.Type
	onlyRenamed bool // see [Renamed]
	optional    string

	found   []string
	foreign bool
}

// element is the part of a path that enters a list. The other parts are anyMember and the names of
// fields.
const element = "[]"

func (m *missing) search() {
	if m.peek() != 'n' { // the codec decides whether the whole event may be null
		m.value(m.event, m.event, make([]string, 0, maxPath))
	}
	slices.Sort(m.found)
}

func (m *missing) add(path []string) {
	if len(m.found) == maxMissing {
		return
	}
	var b strings.Builder
	for _, part := range path[max(0, len(path)-maxPath-1):] {
		if b.Len() > 0 && part != element && part != anyMember {
			b.WriteByte('.')
		}
		b.WriteString(part)
	}
	if !slices.Contains(m.found, b.String()) {
		m.found = append(m.found, b.String())
	}
}

func canBeNil(rt reflect.Type) bool {
	return slices.Contains([]reflect.Kind{reflect.Pointer, reflect.Slice, reflect.Map, reflect.Interface}, rt.Kind())
}

func allowsNull(rt reflect.Type) bool {
	return canBeNil(rt) || rt != reflect.TypeFor[time.Time]() && (WritesJSON(rt) || readsJSON(rt))
}

// value consumes the next value, which was decoded into rt. owner is the innermost named type
// around it, in whose declaration an anonymous struct has its tags.
func (m *missing) value(rt, owner reflect.Type, path []string) {
	token := m.peek()
	if token == 'n' && !m.onlyRenamed && !allowsNull(rt) {
		m.add(path)
	}
	if token != '{' && token != '[' {
		m.skip()
		return
	}
	rt = behindPointers(rt)
	owner = namedOr(rt, owner)
	switch kind := rt.Kind(); {
	case !mayHaveFields(rt) && m.onlyRenamed, ownsForm(rt):
		m.skip()
	case token == '{' && kind == reflect.Struct:
		m.object(Fields(rt), owner, path)
	case token == '{' && kind == reflect.Map:
		for m.enter(); m.more(); {
			m.skip() // the key
			m.value(rt.Elem(), owner, append(path, anyMember))
		}
	case token == '[' && (kind == reflect.Slice || kind == reflect.Array):
		for m.enter(); m.more(); {
			m.value(rt.Elem(), owner, append(path, element))
		}
	default:
		m.skip()
	}
}

func namedOr(rt, outer reflect.Type) reflect.Type {
	if rt.PkgPath() == "" {
		return outer
	}
	return rt
}

// presence says what an object contains for one field.
type presence uint8

const (
	absent presence = iota
	respelled
	present
)

func (m *missing) object(fields []*Field, owner reflect.Type, path []string) {
	var usual [128]presence // keeps the slice on the stack
	seen := usual[:min(len(fields), len(usual))]
	if len(fields) > len(usual) {
		seen = make([]presence, len(fields))
	}
	hasUnknown := false
	for m.enter(); m.more(); {
		name := string(m.name())
		i := named(fields, name)
		if i < 0 {
			hasUnknown = true
			markRespelled(fields, seen, name)
			m.skip()
			continue
		}
		seen[i] = present
		if f := fields[i]; f.Required() || m.peek() != 'n' {
			m.value(f.Type, namedOr(f.declaredIn, owner), append(path, f.JSON))
		} else {
			m.skip()
		}
	}
	if len(path) == 0 {
		m.foreign = hasUnknown && len(fields) > 0 && !slices.Contains(seen, present)
	}
	for i, f := range fields {
		if seen[i] == present || !f.Required() {
			continue
		}
		at := append(path, f.JSON) //nolint:gocritic // path is a stack, and at does not outlive this iteration
		if !m.onlyRenamed || seen[i] == respelled || hasUnknown && !m.mayOmit(f, owner, at) {
			m.add(at)
		}
	}
}

// mayOmit reports whether a required field may be absent from an object with an unknown member.
func (m *missing) mayOmit(f *Field, owner reflect.Type, path []string) bool {
	if m.optional != "" {
		return covers(m.optional, path)
	}
	return canBeNil(f.Type) || !isTaggable(namedOr(f.declaredIn, owner), m.event)
}

// markRespelled marks the absent fields of which name is another spelling.
func markRespelled(fields []*Field, seen []presence, name string) {
	for i, f := range fields {
		if seen[i] == absent && f.Required() && sameSpelling(f.JSON, name) {
			seen[i] = respelled
		}
	}
}

// sameSpelling reports whether two names are equal apart from case, '_' and '-'.
func sameSpelling(a, b string) bool {
	for {
		a, b = strings.TrimLeft(a, "_-"), strings.TrimLeft(b, "_-")
		if a == "" || b == "" {
			return a == b
		}
		x, xSize := utf8.DecodeRuneInString(a)
		y, ySize := utf8.DecodeRuneInString(b)
		if unicode.ToLower(x) != unicode.ToLower(y) {
			return false
		}
		a, b = a[xSize:], b[ySize:]
	}
}
