package jsonfields

import (
	"encoding"
	"encoding/json"
	"reflect"
	"slices"
	"sync"
)

// Has reports whether rt or a pointer to it implements the interface T.
func Has[T any](rt reflect.Type) bool { return orPointer(is[T], rt) }

func is[T any](rt reflect.Type) bool { return rt.Implements(reflect.TypeFor[T]()) }

func orPointer(has func(reflect.Type) bool, rt reflect.Type) bool {
	return has(rt) || has(reflect.PointerTo(rt))
}

// WritesItself reports whether encoding/json calls a method to write rt.
func WritesItself(rt reflect.Type) bool { return WritesJSON(rt) || WritesText(rt) }

// WritesJSON reports whether rt or a pointer to it has MarshalJSON, or a method that replaces it.
func WritesJSON(rt reflect.Type) bool { return orPointer(marshalsJSON, rt) }

// WritesText reports whether rt or a pointer to it has MarshalText, or a method that replaces it.
func WritesText(rt reflect.Type) bool { return orPointer(MarshalsText, rt) }

func readsItself(rt reflect.Type) bool { return readsJSON(rt) || Has[encoding.TextUnmarshaler](rt) }

func readsJSON(rt reflect.Type) bool { return orPointer(unmarshalsJSON, rt) }

func marshalsJSON(rt reflect.Type) bool {
	m, ok := rt.MethodByName("MarshalJSONTo")
	return is[json.Marshaler](rt) || ok && streams(rt, m)
}

func unmarshalsJSON(rt reflect.Type) bool {
	m, ok := rt.MethodByName("UnmarshalJSONFrom")
	return is[json.Unmarshaler](rt) || ok && streams(rt, m)
}

// streams reports whether the method m of rt takes an encoder or decoder of encoding/json/jsontext. That
// package exists only where encoding/json calls such methods, as in Go 1.27. json.Number has them there,
// but is written as in Go 1.26.
func streams(rt reflect.Type, m reflect.Method) bool {
	n := m.Type.NumIn()
	return n > 0 && pointee(m.Type.In(n-1)).PkgPath() == "encoding/json/jsontext" && pointee(rt) != reflect.TypeFor[json.Number]()
}

// MarshalsText is like [WritesText], but ignores methods with pointer receivers.
func MarshalsText(rt reflect.Type) bool {
	return is[encoding.TextMarshaler](rt) || is[encoding.TextAppender](rt) && callsAppendText()
}

type appended struct{}

func (appended) AppendText(b []byte) ([]byte, error) { return b, nil }

var callsAppendText = sync.OnceValue(func() bool { return string(write(reflect.ValueOf(appended{}))) == `""` })

// writesByPointer reports whether the method that writes rt has a pointer receiver.
func writesByPointer(rt reflect.Type) bool {
	if WritesJSON(rt) {
		return !marshalsJSON(rt)
	}
	return WritesText(rt) && !MarshalsText(rt)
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
