package jsonfields

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
)

const orExclude = ", or exclude the field with the tag `json:\"-\"`"

// Use says what a program does with a type. A program that only sends a type needs no methods that read it,
// and one that only receives it needs none that write it.
type Use int

// The uses of a type.
const (
	Sends Use = 1 << iota
	Receives
)

// Codec marks a codec that uses encoding/json. event.JSON embeds it, so a codec that embeds
// event.JSON is marked too.
type Codec struct{}

func (Codec) usesJSON() {}

// IsCodec reports whether codec embeds [Codec].
func IsCodec(codec any) bool {
	_, ok := codec.(interface{ usesJSON() })
	return ok
}

// LossesIn describes the parts of rt that do not arrive with a codec. It knows the codecs that
// [IsCodec] accepts, and that of package protoevent. For others it returns nothing.
func LossesIn(codec any, rt reflect.Type, use Use) []string {
	if _, proto := codec.(interface{ MessageName(rt reflect.Type) string }); proto {
		return besideMessage(rt)
	}
	if IsCodec(codec) {
		return losses(rt, use)
	}
	return nil
}

// Losses describes the parts of rt that do not arrive if encoding/json writes and reads it. Each text
// has the field, the cause and a remedy. Losses may call the marshal methods of sample values.
func Losses(rt reflect.Type) []string { return losses(rt, Sends|Receives) }

func losses(rt reflect.Type, use Use) []string {
	s := search{use: use, seen: make(map[visit]bool)}
	s.value(visit{rt: rt}, "")
	return s.found
}

type search struct {
	use   Use
	seen  map[visit]bool
	found []string
}

type visit struct {
	rt reflect.Type
	// ownReader is true inside a type with UnmarshalJSON, which may read what encoding/json cannot.
	ownReader bool
}

func (v visit) of(rt reflect.Type) visit { return visit{rt, v.ownReader} }

func (s *search) addf(path, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if path != "" {
		text = fmt.Sprintf("field %q: %s", strings.TrimPrefix(path, "."), text)
	}
	if !slices.Contains(s.found, text) {
		s.found = append(s.found, text)
	}
}

// fits reports whether a type has the methods that the program needs: both kinds or none, or the only kind
// that it uses.
func (s *search) fits(writes, reads bool) bool {
	return writes == reads || writes && s.use == Sends || reads && s.use == Receives
}

func (s *search) value(v visit, path string) {
	rt := v.rt
	if rt.Kind() == reflect.Interface {
		if rt.NumMethod() > 0 && !v.ownReader {
			s.addf(path, "encoding/json cannot decode the interface %s: use a concrete type"+orExclude, rt)
		}
		return
	}
	if rt.Kind() != reflect.Pointer {
		if s.methods(v, path); WritesItself(rt) || s.use == Receives && readsItself(rt) {
			return
		}
		v.ownReader = v.ownReader || readsJSON(rt)
	}
	if s.seen[v] {
		return
	}
	s.seen[v] = rt.Name() != ""
	switch rt.Kind() { //nolint:exhaustive // the others always arrive
	case reflect.Pointer:
		s.value(v.of(rt.Elem()), path)
	case reflect.Slice, reflect.Array:
		s.value(v.of(rt.Elem()), path+"[]")
	case reflect.Map:
		s.key(v.of(rt.Key()), path)
		if s.use != Receives && needsAddress(rt.Elem()) {
			s.addf(path, "encoding/json does not call marshal methods with pointer receivers in the values of a map: use *%s", rt.Elem())
		}
		s.value(v.of(rt.Elem()), path+"{}")
	case reflect.Struct:
		s.object(v, path)
	case reflect.Chan, reflect.Func, reflect.Complex64, reflect.Complex128, reflect.UnsafePointer:
		s.addf(path, "encoding/json cannot encode %s: use another type"+orExclude, rt)
	}
}

// methods checks that the methods for writing and reading fit each other, and cover all fields.
func (s *search) methods(v visit, path string) {
	rt := v.rt
	writes, reads := WritesItself(rt), readsItself(rt)
	if rt.Kind() == reflect.Struct && (writes || reads) {
		s.promoted(rt, path)
	}
	switch {
	case v.ownReader || s.fits(writes, reads) || rt.Kind() == reflect.String:
	case reads && !readsJSON(rt):
		s.addf(path, "%s is read as text, but not written as text: add a MarshalText method", rt)
	case writes && !WritesJSON(rt):
		s.addf(path, "%s has MarshalText, but cannot read this text: add an UnmarshalText method", rt)
	case writes && (isOpaque(rt) || refusesOwnJSON(rt)):
		s.addf(path, "%s has MarshalJSON, but cannot read this JSON: add an UnmarshalJSON method", rt)
	}
}

// promoted finds fields beside an embedded type, such as time.Time, whose methods write or read the
// whole struct.
func (s *search) promoted(rt reflect.Type, path string) {
	for embedded := range rt.Fields() {
		inner := pointee(embedded.Type)
		if !embedded.Anonymous || !WritesItself(inner) && !readsItself(inner) {
			continue
		}
		for f := range rt.Fields() {
			if f.Name != embedded.Name && carriesData(f) && isDropped(rt, embedded, f) {
				s.addf(path+"."+f.Name, "the methods of the embedded %s leave it out: give the embedded field a name"+orExclude, inner)
			}
		}
		if embedded.Type.Kind() == reflect.Struct {
			s.promoted(inner, path)
		}
	}
}

func carriesData(f reflect.StructField) bool {
	if rt := pointee(f.Type); f.Anonymous && rt.Kind() == reflect.Struct {
		return !excluded(f) && (len(Fields(rt)) > 0 || WritesItself(rt))
	}
	return !excluded(f) && f.IsExported()
}

func (s *search) key(v visit, path string) {
	rt := v.rt
	writes, reads := MarshalsText(rt), ReadsAsKey(rt)
	switch {
	case rt.Kind() == reflect.String:
		if writes && reads && !v.ownReader && changesAsKey(rt) {
			s.addf(path, "encoding/json ignores MarshalText of the key %s, but calls its UnmarshalText: use string", rt)
		}
	case !writes && (!reads || s.use != Receives) && write(mapWith(reflect.Zero(rt))) == nil:
		s.addf(path, "encoding/json cannot encode the key %s: use strings or integers"+orExclude, rt)
	case !s.fits(writes, reads) && !v.ownReader:
		s.addf(path, "the key %s is not read as it is written: give it MarshalText with a value receiver, and UnmarshalText", rt)
	case writes && reads && !v.ownReader && failsAsKey(rt):
		s.addf(path, "the key %s cannot read the text of its zero value: use another type", rt)
	case rt.Kind() == reflect.Struct:
		s.promoted(rt, path+"{key}")
	}
}

func (s *search) object(v visit, path string) {
	l := layoutOf(v.rt)
	if isOpaque(v.rt) && !v.ownReader {
		s.addf(path, "%s has only unexported fields and is sent as {}: export them, add MarshalJSON and UnmarshalJSON"+orExclude, v.rt)
	}
	for _, f := range l.unexported {
		if f.Tag.Get("json") != "" {
			s.addf(path+"."+f.Name, "it has a tag, but is unexported and not sent: export it"+orExclude)
		}
	}
	for _, f := range l.displaced {
		s.addf(path+"."+f.Name, "it is not sent, because another field has the name %q too: rename one"+orExclude, f.JSON)
	}
	for _, f := range l.written {
		for _, p := range append(slices.Clone(f.Behind), f.StructField) {
			if !p.IsExported() && p.Type.Kind() == reflect.Pointer && !v.ownReader {
				s.addf(path+"."+p.Name, "encoding/json cannot set an embedded pointer to an unexported type: embed the value, or export the type")
			}
		}
		if rt := pointee(f.Type); f.Quoted && !v.ownReader && failsQuoted(rt) {
			s.addf(path+"."+f.JSON, "the option string does not work with the marshal methods of %s: remove it from the tag", rt)
		}
		if refusesTag(f.StructField) {
			s.addf(path+"."+f.JSON, "encoding/json refuses the tag `json:%q`: remove the option that it does not support", f.Tag.Get("json"))
		}
		s.value(v.of(f.Type), path+"."+f.JSON)
	}
}

// isOpaque reports whether rt is a struct that has data, but only in unexported fields.
func isOpaque(rt reflect.Type) bool {
	return rt.Kind() == reflect.Struct && len(Fields(rt)) == 0 && !isMessage(reflect.PointerTo(rt)) &&
		slices.ContainsFunc(layoutOf(rt).unexported, func(f reflect.StructField) bool { return f.Type.Size() > 0 })
}

func isMessage(rt reflect.Type) bool {
	_, ok := rt.MethodByName("ProtoReflect")
	return ok
}

// besideMessage is like [Losses] for a type of which only the embedded protobuf message is sent.
func besideMessage(rt reflect.Type) []string {
	if rt.Kind() != reflect.Struct {
		return nil
	}
	var s search
	sent := false
	for f := range rt.Fields() {
		switch {
		case f.Anonymous && !sent && isMessage(f.Type):
			sent, s.found = true, append(s.found, besideMessage(f.Type)...)
		case carriesData(f):
			s.addf(f.Name, "only the embedded protobuf message is sent: move the field into the message"+orExclude)
		}
	}
	if !sent {
		return nil
	}
	return s.found
}
