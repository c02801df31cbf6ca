package jsonfields

import (
	"bytes"
	"encoding/json"
	"reflect"
)

// Reflection cannot see what a method does, or whether it is promoted from an embedded type. So the
// functions in this file try sample values. A method that fails or panics on a sample proves nothing.

func write(ptr reflect.Value) (data []byte) {
	defer func() { _ = recover() }()
	data, err := json.Marshal(ptr.Interface())
	if err != nil {
		return nil
	}
	return data
}

func read(data []byte, ptr reflect.Value) (ok bool) {
	defer func() { _ = recover() }()
	return json.Unmarshal(data, ptr.Interface()) == nil
}

// refusesOwnJSON reports whether the zero value of rt can be written, but not read.
func refusesOwnJSON(rt reflect.Type) bool {
	data := write(reflect.New(rt))
	return data != nil && !read(data, reflect.New(rt))
}

// RefusesNull reports whether the UnmarshalJSON method of rt returns an error for null.
func RefusesNull(rt reflect.Type) bool { return !read([]byte("null"), reflect.New(rt)) }

// failsQuoted reports whether rt cannot be read because its field has the option string. encoding/json
// ignores the option when it calls a method for writing, but not when it reads.
func failsQuoted(rt reflect.Type) bool {
	if rt.Kind() == reflect.Struct || !WritesItself(rt) {
		return false
	}
	return refusesOwnJSON(reflect.StructOf([]reflect.StructField{{Name: "V", Type: rt, Tag: `json:",string"`}})) && !refusesOwnJSON(rt)
}

// failsAsKey reports whether the zero value of rt can be read, but not as a map's key.
func failsAsKey(rt reflect.Type) bool {
	m := reflect.MakeMap(reflect.MapOf(rt, reflect.TypeFor[bool]()))
	m.SetMapIndex(reflect.Zero(rt), reflect.ValueOf(true))
	data := write(m)
	return data != nil && !read(data, reflect.New(m.Type())) && !refusesOwnJSON(rt)
}

// changesAsKey reports whether a text of the string type rt arrives as a value, but not as a map's key.
func changesAsKey(rt reflect.Type) bool {
	sent, asValue, asKey := reflect.New(rt), reflect.New(rt), reflect.New(rt)
	sent.Elem().SetString("a")
	return read(write(sent), asValue) && asValue.Elem().String() == "a" && (!read([]byte(`"a"`), asKey) || asKey.Elem().String() != "a")
}

// isDropped reports whether the field f of rt is lost beside the embedded field.
func isDropped(rt reflect.Type, embedded, f reflect.StructField) bool {
	sent, got := reflect.New(rt), reflect.New(rt)
	if p := sent.Elem().FieldByIndex(embedded.Index); p.Kind() == reflect.Pointer && p.CanSet() {
		p.Set(reflect.New(p.Type().Elem()))
	}
	value := sent.Elem().FieldByIndex(f.Index)
	fill(value)
	data := write(sent)
	if data == nil {
		return false
	}
	if bytes.Equal(data, write(reflect.New(pointee(embedded.Type)))) {
		return !value.IsZero() || data[0] != '{' // an object may omit an empty field
	}
	return !value.IsZero() && read(data, got) && got.Elem().FieldByIndex(f.Index).IsZero()
}

// fill gives v a value that is not zero, if it can.
func fill(v reflect.Value) {
	switch {
	case v.Kind() == reflect.Struct:
		for f, inner := range v.Fields() {
			if !excluded(f) {
				fill(inner)
			}
		}
	case !v.CanSet():
	case v.CanInt(), v.CanUint(), v.CanFloat():
		v.Set(reflect.ValueOf(1).Convert(v.Type()))
	case v.Kind() == reflect.String:
		v.SetString("1")
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
	}
}
