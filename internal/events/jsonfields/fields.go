// Package jsonfields finds out what encoding/json does with a Go type: which fields it writes, which of
// them are required, what does not arrive, and which field an error is about. Topics, contracts and
// sagas use it, so they agree.
//
// The rules of encoding/json differ between versions of Go. So this package has no copy of them: it
// lets encoding/json write and read samples, and looks at the result.
package jsonfields

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// Field is a struct field as encoding/json sees it.
type Field struct {
	reflect.StructField

	// JSON is the field's name in JSON. TagName differs from it if the tag has no valid name.
	JSON, TagName string
	// Behind lists the embedded pointers around the field. If one is nil, the field is not written.
	Behind []reflect.StructField
	// Omitted is true for the options omitempty and omitzero, and OmitEmpty for the first one.
	Omitted, OmitEmpty bool
	// Quoted is true for the option string.
	Quoted bool

	anyCase bool  // the name may have another case in a payload
	place   []int // in the stand-in of the outermost struct
	index   []int // in the outermost struct itself

	declaredIn reflect.Type // the struct itself, or one that is embedded in it
}

// Required reports whether each payload must have the field.
func (f *Field) Required() bool { return !f.Omitted && len(f.Behind) == 0 }

// Fields returns the fields that encoding/json writes for a struct, with those of embedded structs.
// The caller must not change them.
func Fields(rt reflect.Type) []*Field { return layoutOf(rt).written }

// named returns the index of the field into which a member of an object is decoded, or -1.
func named(fields []*Field, name string) int {
	if i := slices.IndexFunc(fields, func(f *Field) bool { return f.JSON == name }); i >= 0 {
		return i
	}
	return slices.IndexFunc(fields, func(f *Field) bool { return f.anyCase && strings.EqualFold(f.JSON, name) })
}

// layout divides the fields of a struct. It leaves out those with the tag `json:"-"`.
type layout struct {
	written    []*Field
	displaced  []*Field // by another field with the same name in JSON
	unexported []reflect.StructField
}

// layoutOf gives each field of a stand-in its own number, and looks which numbers are written. The struct
// itself cannot be used: its values may be impossible to set, and its methods may write anything.
var layoutOf = cached(func(rt reflect.Type) *layout {
	var c collector
	sample := reflect.New(c.standIn(rt, nil, nil, nil, nil))
	for i, f := range c.all {
		sample.Elem().FieldByIndex(f.place).SetInt(int64(i + 1))
	}
	l, object := &layout{unexported: c.unexported}, members(sample)
	for i, f := range c.all {
		hiddenInGo := slices.ContainsFunc(c.all, func(g *Field) bool { return g.Name == f.Name && len(g.place) < len(f.place) })
		switch {
		case string(bytes.Trim(object[f.JSON], `"`)) == strconv.Itoa(i+1):
			l.written = append(l.written, f)
		case !hiddenInGo:
			l.displaced = append(l.displaced, f)
		}
	}
	return l
})

// collector lists the fields of a struct and of the structs that are embedded in it.
type collector struct {
	all        []*Field
	unexported []reflect.StructField
}

// standIn returns a struct with the names, tags and embedded structs of rt. All other fields are integers.
func (c *collector) standIn(rt reflect.Type, outer []reflect.Type, behind []reflect.StructField, place, index []int) reflect.Type {
	// The first field keeps the stand-ins of two types apart, because encoding/json visits each type once.
	fields := []reflect.StructField{{Name: "StandInFor_", Type: reflect.PointerTo(rt), Tag: `json:"-"`}}
	outer = append(slices.Clone(outer), rt)
	for f := range rt.Fields() {
		inner, at := pointee(f.Type), append(slices.Clone(place), len(fields))
		switch {
		case excluded(f):
		case !f.IsExported() && (!f.Anonymous || inner.Kind() != reflect.Struct):
			c.unexported = append(c.unexported, f)
		case !isInlined(f):
			field, standIn := describe(f)
			field.Behind, field.place, field.index = behind, at, slices.Concat(index, f.Index)
			field.declaredIn = rt
			c.all, fields = append(c.all, field), append(fields, standIn)
		case inner.Kind() == reflect.Struct && !slices.Contains(outer, inner): // an inlined map has no fixed names
			pointers := behind
			if inner != f.Type {
				pointers = append(slices.Clone(behind), f)
			}
			fields = append(fields, retyped(f, c.standIn(inner, outer, pointers, at, slices.Concat(index, f.Index))))
		}
	}
	return reflect.StructOf(fields)
}

// isInlined reports whether the members of f are written into the object that f belongs to.
func isInlined(f reflect.StructField) bool {
	var sample any
	switch rt := pointee(f.Type); {
	case rt.Kind() == reflect.Struct:
		sample = struct {
			V int `json:"inlined member"`
		}{}
	case rt.Kind() == reflect.Map && rt.Key().Kind() == reflect.String, rt == reflect.TypeFor[json.RawMessage]():
		sample = map[string]int{"inlined member": 0}
	default:
		return false
	}
	return members(holding(f, sample))["inlined member"] != nil
}

// describe finds out what the tag of f means. It also returns an integer field with the same meaning.
func describe(f reflect.StructField) (*Field, reflect.StructField) {
	field := &Field{StructField: f, JSON: f.Name}
	field.TagName, _, _ = strings.Cut(f.Tag.Get("json"), ",")
	if write(holding(f, 1)) == nil { // an option is unknown, or is not for integers
		f.Tag = reflect.StructTag("json:" + strconv.Quote(field.TagName+","))
	}
	for name, value := range members(holding(f, 1)) {
		field.JSON, field.Quoted = name, value[0] == '"'
		field.anyCase = fills(f, strings.ToUpper(name), value) && fills(f, strings.ToLower(name), value)
	}
	field.Omitted, field.OmitEmpty = len(members(holding(f, 0))) == 0, len(members(holding(f, []int{}))) == 0
	return field, retyped(f, reflect.TypeFor[int]())
}

// fills reports whether a member with this name is decoded into an integer field like f.
func fills(f reflect.StructField, name string, value json.RawMessage) bool {
	got := holding(f, 0)
	return read(write(reflect.ValueOf(map[string]json.RawMessage{name: value})), got) && !got.Elem().IsZero()
}

// holding returns a pointer to a struct whose only field is like f, but has the type and value of sample.
func holding(f reflect.StructField, sample any) reflect.Value {
	ptr := reflect.New(reflect.StructOf([]reflect.StructField{retyped(f, reflect.TypeOf(sample))}))
	ptr.Elem().Field(0).Set(reflect.ValueOf(sample))
	return ptr
}

// retyped returns f with another type, in a form that [reflect.StructOf] accepts.
func retyped(f reflect.StructField, rt reflect.Type) reflect.StructField {
	if !f.IsExported() { // the name of an embedded struct
		f.Name = "Embedded_" + f.Name
	}
	return reflect.StructField{Name: f.Name, Type: rt, Tag: f.Tag, Anonymous: f.Anonymous && rt.Kind() == reflect.Struct}
}

// members returns the object that is written for a struct or map, or nil.
func members(v reflect.Value) (object map[string]json.RawMessage) {
	read(write(v), reflect.ValueOf(&object))
	return object
}

func excluded(f reflect.StructField) bool { return f.Tag.Get("json") == "-" || f.Name == "_" }

func pointee(rt reflect.Type) reflect.Type {
	if rt.Kind() == reflect.Pointer {
		return rt.Elem()
	}
	return rt
}

// cached remembers the results of f. A program has a fixed number of types.
func cached[T any](f func(reflect.Type) T) func(reflect.Type) T {
	var results sync.Map
	return func(rt reflect.Type) T {
		v, ok := results.Load(rt)
		if !ok {
			v, _ = results.LoadOrStore(rt, f(rt))
		}
		return v.(T)
	}
}
