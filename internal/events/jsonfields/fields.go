// Package jsonfields knows what encoding/json does with a Go type: which fields it writes, which of them
// are required, and what does not arrive. Topics and contracts both use it, so they agree.
package jsonfields

import (
	"encoding"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"sync"
	"unicode"
)

// Field is a struct field as encoding/json sees it.
type Field struct {
	reflect.StructField

	// JSON is the field's name in JSON. TagName differs from it if the tag has no valid name.
	JSON, TagName string
	// Behind lists the embedded pointers around the field. If one is nil, the field is not written.
	Behind []reflect.StructField

	depth   int // number of embedded structs around the field
	options []string
}

// Option reports whether the field's tag has an option, for example "string".
func (f *Field) Option(name string) bool { return slices.Contains(f.options, name) }

// Omitted reports whether the tag asks to leave out an empty value.
func (f *Field) Omitted() bool { return f.Option("omitempty") || f.Option("omitzero") }

// Required reports whether each payload must have the field.
func (f *Field) Required() bool { return !f.Omitted() && len(f.Behind) == 0 }

// rank decides between fields of one name: the outermost wins, and then the one with a tag.
func (f *Field) rank() int {
	if f.JSON == f.TagName {
		return 2 * f.depth
	}
	return 2*f.depth + 1
}

// Fields returns the fields that encoding/json writes for a struct, with those of embedded structs.
// The caller must not change them.
func Fields(rt reflect.Type) []*Field { return layoutOf(rt).written }

// layout divides the fields of a struct. It leaves out those with the tag `json:"-"`.
type layout struct {
	written    []*Field
	displaced  []*Field // by another field with the same name in JSON
	unexported []reflect.StructField
}

var layoutOf = cached(func(rt reflect.Type) *layout {
	l := new(layout)
	all := l.collect(rt, nil, nil)
	for _, f := range all {
		i := slices.IndexFunc(all, func(g *Field) bool { return g != f && g.JSON == f.JSON && g.rank() <= f.rank() })
		switch {
		case i < 0:
			l.written = append(l.written, f)
		case !slices.ContainsFunc(all, func(g *Field) bool { return g.Name == f.Name && g.depth < f.depth }): // not hidden in Go too
			l.displaced = append(l.displaced, f)
		}
	}
	return l
})

func (l *layout) collect(rt reflect.Type, outer []reflect.Type, behind []reflect.StructField) (all []*Field) {
	if slices.Contains(outer, rt) {
		return nil
	}
	for f := range rt.Fields() {
		isStruct := f.Anonymous && pointee(f.Type).Kind() == reflect.Struct
		tagName, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		name, named := f.Name, isValidName(tagName)
		if named {
			name = tagName
		}
		switch {
		case excluded(f):
		case !f.IsExported() && !isStruct:
			l.unexported = append(l.unexported, f)
		case isStruct && !named && f.Type.Kind() == reflect.Pointer:
			all = append(all, l.collect(f.Type.Elem(), append(outer, rt), append(slices.Clone(behind), f))...)
		case isStruct && !named:
			all = append(all, l.collect(f.Type, append(outer, rt), behind)...)
		default:
			all = append(all, &Field{StructField: f, JSON: name, TagName: tagName, Behind: behind, depth: len(outer), options: strings.Split(options, ",")})
		}
	}
	return all
}

func excluded(f reflect.StructField) bool { return f.Tag.Get("json") == "-" || f.Name == "_" }

// isValidName reports whether encoding/json uses the name in a tag.
func isValidName(name string) bool {
	return name != "" && !strings.ContainsFunc(name, func(r rune) bool {
		if r > unicode.MaxASCII {
			return !unicode.IsLetter(r) && !unicode.IsDigit(r)
		}
		return unicode.IsControl(r) || strings.ContainsRune("\"'`\\", r)
	})
}

func pointee(rt reflect.Type) reflect.Type {
	if rt.Kind() == reflect.Pointer {
		return rt.Elem()
	}
	return rt
}

// Has reports whether rt or a pointer to it implements the interface T.
func Has[T any](rt reflect.Type) bool { return is[T](rt) || is[T](reflect.PointerTo(rt)) }

func is[T any](rt reflect.Type) bool { return rt.Implements(reflect.TypeFor[T]()) }

// WritesItself reports whether rt has a MarshalJSON or MarshalText method.
func WritesItself(rt reflect.Type) bool {
	return Has[json.Marshaler](rt) || Has[encoding.TextMarshaler](rt)
}

func readsItself(rt reflect.Type) bool {
	return Has[json.Unmarshaler](rt) || Has[encoding.TextUnmarshaler](rt)
}

// writesByPointer reports whether the method that writes rt has a pointer receiver.
func writesByPointer(rt reflect.Type) bool {
	if Has[json.Marshaler](rt) {
		return !is[json.Marshaler](rt)
	}
	return Has[encoding.TextMarshaler](rt) && !is[encoding.TextMarshaler](rt)
}

// Addressable returns v, or a pointer to a copy if encoding/json needs one. It calls a method with a
// pointer receiver only on a value that has an address. Otherwise it writes a big.Int as {}.
func Addressable(v any) any {
	rt := reflect.TypeOf(v)
	if rt == nil || !needsAddressCached(rt) {
		return v
	}
	ptr := reflect.New(rt)
	ptr.Elem().Set(reflect.ValueOf(v))
	return ptr.Interface()
}

var needsAddressCached = cached(needsAddress)

func needsAddress(rt reflect.Type) bool {
	switch {
	case WritesItself(rt):
		// A type without a method for reading can only be read in its plain form.
		return writesByPointer(rt) && readsItself(rt)
	case rt.Kind() == reflect.Array:
		return needsAddress(rt.Elem())
	case rt.Kind() == reflect.Struct:
		return slices.ContainsFunc(Fields(rt), func(f *Field) bool { return len(f.Behind) == 0 && needsAddress(f.Type) })
	}
	return false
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
