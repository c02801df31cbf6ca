package jsonfields

import (
	"bytes"
	"encoding"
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

// refusesTag reports whether the tag of f makes it impossible to write the struct, as the option format
// does in Go 1.27.
func refusesTag(f reflect.StructField) bool {
	writes := func(tag reflect.StructTag) bool {
		return write(reflect.New(reflect.StructOf([]reflect.StructField{{Name: "V", Type: f.Type, Tag: tag}}))) != nil
	}
	return write(holding(f, 1)) == nil && !writes(f.Tag) && writes("")
}

func withOptionString(rt reflect.Type) reflect.Type {
	return reflect.StructOf([]reflect.StructField{{Name: "V", Type: rt, Tag: `json:",string"`}})
}

// failsQuoted reports whether rt cannot be read because its field has the option string. Go 1.26 ignores
// the option when it calls a method for writing, and Go 1.27 also when it calls one for reading.
func failsQuoted(rt reflect.Type) bool {
	switch {
	case rt.Kind() == reflect.Struct || !ownsForm(rt):
		return false
	case rt.Kind() == reflect.String && !WritesItself(rt): // its method may refuse each sample, or accept the quotes
		return keepsQuotes(readsJSON(rt))
	}
	return refusesOwnJSON(withOptionString(rt)) && !refusesOwnJSON(rt)
}

// These types keep what their methods get.
type (
	keptText string
	keptJSON string
)

func (k *keptText) UnmarshalText(text []byte) error { *k = keptText(text); return nil }
func (k *keptJSON) UnmarshalJSON(data []byte) error { *k = keptJSON(data); return nil }

// keepsQuotes reports whether UnmarshalJSON or UnmarshalText gets the quotes that the option string adds.
func keepsQuotes(toJSON bool) bool {
	var got struct {
		Text keptText `json:",string"`
		JSON keptJSON `json:",string"`
	}
	read(write(reflect.ValueOf(got)), reflect.ValueOf(&got))
	if toJSON {
		return got.JSON != `""`
	}
	return got.Text != ""
}

// mapWith returns a map that has only this key.
func mapWith(key reflect.Value) reflect.Value {
	m := reflect.MakeMap(reflect.MapOf(key.Type(), reflect.TypeFor[bool]()))
	m.SetMapIndex(key, reflect.ValueOf(true))
	return m
}

// KeyName returns the name that is written for a map's key. It returns false if key cannot be written.
func KeyName(key any) (string, bool) {
	if v := reflect.ValueOf(key); v.IsValid() && v.Comparable() {
		for name := range members(mapWith(v)) {
			return name, true
		}
	}
	return "", false
}

// ReadsAsKey reports whether encoding/json calls UnmarshalText for a key of type rt.
func ReadsAsKey(rt reflect.Type) bool {
	if rt.Kind() == reflect.Pointer && !read([]byte(`{"":true}`), reflect.ValueOf(new(map[*keptText]bool))) {
		return false
	}
	return is[encoding.TextUnmarshaler](reflect.PointerTo(pointee(rt)))
}

// failsAsKey reports whether the zero value of rt can be read, but not as a map's key.
func failsAsKey(rt reflect.Type) bool {
	m := mapWith(reflect.Zero(rt))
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
