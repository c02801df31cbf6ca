package file

import (
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/transport"
)

// field is a setting with the information from its struct tags; see [transport.Settings].
type field struct {
	index []int
	typ   reflect.Type
	name  string
	flags []string
	doc   string
	min   string
	max   string
	enum  []string
	off   string // the Go name of the field that the value false sets
}

func (f field) is(flag string) bool { return slices.Contains(f.flags, flag) }

// optionalBlock reports whether the setting is a block that may be absent, such as tls.
func (f field) optionalBlock() bool { return f.typ.Kind() == reflect.Pointer && block(f.typ.Elem()) }

var (
	durationType = reflect.TypeFor[time.Duration]()
	secretType   = reflect.TypeFor[transport.Secret]()
)

func isTransport(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && t.ConvertibleTo(reflect.TypeFor[Transport]())
}

func isLink(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && t.Implements(reflect.TypeFor[Link]())
}

// Keys returns the keys of a block, in order.
func Keys[T any]() []string { return names(fields(reflect.TypeFor[T]())) }

// fields returns the settings of a struct, in order.
func fields(t reflect.Type) []field {
	var all []field
	for i := range t.NumField() {
		sf := t.Field(i)
		if sf.Anonymous && sf.Type.Kind() == reflect.Struct {
			for _, f := range fields(sf.Type) {
				f.index = append([]int{i}, f.index...)
				all = append(all, f)
			}
			continue
		}
		tag, ok := sf.Tag.Lookup("config")
		if !ok || !sf.IsExported() {
			continue
		}
		parts := strings.Split(tag, ",")
		f := field{
			index: []int{i}, typ: sf.Type, name: parts[0], flags: parts[1:],
			doc: sf.Tag.Get("doc"), min: sf.Tag.Get("min"), max: sf.Tag.Get("max"), off: sf.Tag.Get("off"),
		}
		if enum := sf.Tag.Get("enum"); enum != "" {
			f.enum = strings.Split(enum, "|")
		}
		all = append(all, f)
	}
	return all
}

func names(all []field) []string {
	out := make([]string, len(all))
	for i, f := range all {
		out[i] = f.name
	}
	return out
}

// block reports whether values of a type are mappings with fixed keys.
func block(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && t != secretType && !isTransport(t) && !isLink(t)
}

func base(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}

// find returns the path to the field with the given flag. It also searches the blocks in the
// struct.
func find(t reflect.Type, flag string) ([]string, field, bool) {
	for _, f := range fields(t) {
		if f.is(flag) {
			return []string{f.name}, f, true
		}
		if b := base(f.typ); block(b) {
			if path, inner, ok := find(b, flag); ok {
				return append([]string{f.name}, path...), inner, true
			}
		}
	}
	return nil, field{}, false
}
