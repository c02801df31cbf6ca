package contract

import (
	"fmt"
	"hash/crc32"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/seambus/seambus/event"
)

// sampler is implemented by codecs of events whose fields reflection cannot set, such as protobuf
// messages.
type sampler interface {
	// Sample returns an event of type rt with the values that value returns for each field. zero
	// shows the type of the field.
	Sample(rt reflect.Type, value func(field string, zero any) any) any
}

const samples = 8 // of each event type

// probe finds out which fields the partition key of rt consists of, and which schema version rt has.
// It calls the methods of sample events in which each field has a different value.
func probe(rt reflect.Type, codec event.Codec) (key, version string) {
	var keys, templates [samples]string
	for n := range samples {
		s := &sample{number: n}
		e := s.event(rt, codec)
		version, _ = callSample(func() string {
			if versioned, ok := e.(event.SchemaVersioned); ok {
				return versioned.SchemaVersion()
			}
			return ""
		})
		var ok bool
		if keys[n], ok = callSample(e.PartitionKey); !ok {
			return "(unknown: PartitionKey panics on a sample)", version
		}
		templates[n] = s.template(keys[n])
	}
	for _, t := range templates {
		if t != templates[0] {
			return fmt.Sprintf("(computed: %08x)", crc32.ChecksumIEEE(fmt.Append(nil, keys))), version
		}
	}
	return templates[0], version
}

// callSample calls a method of a sample. It returns false if the method panics, because a method
// may not expect the sample's values.
func callSample(f func() string) (result string, ok bool) {
	defer func() { ok = recover() == nil }()
	return f(), true
}

// sample fills an event and remembers the text of each value with the name of its field.
type sample struct {
	number int // samples with different numbers have different values
	depth  int
	pairs  []string
	outer  []reflect.Type // around the value that is being filled
}

func (s *sample) event(rt reflect.Type, codec event.Codec) event.Event {
	if other, ok := codec.(sampler); ok {
		e, _ := other.Sample(rt, func(field string, zero any) any {
			v := reflect.New(reflect.TypeOf(zero)).Elem()
			s.fill(v, field)
			return v.Interface()
		}).(event.Event)
		return e
	}
	v := reflect.New(rt).Elem()
	s.fill(v, "")
	e, _ := reflect.TypeAssert[event.Event](v)
	return e
}

// fill sets v and everything in it. It leaves out maps, interfaces and unexported fields.
func (s *sample) fill(v reflect.Value, path string) {
	if v.Kind() == reflect.Struct && v.Type() != reflect.TypeFor[time.Time]() {
		s.fillStruct(v, path)
		return
	}
	if !v.CanSet() || s.depth == maxDepth { // a list may contain itself
		return
	}
	s.depth++
	defer func() { s.depth-- }()
	number := int64(crc32.ChecksumIEEE(fmt.Appendf(nil, "%s%d", path, s.number)))
	text := fmt.Sprintf("%d{%s}%d", s.number, path, s.number)
	switch v.Kind() { //nolint:exhaustive // the others are not used in keys
	case reflect.Struct:
		v.Set(reflect.ValueOf(time.Unix(number, 0).UTC()))
	case reflect.String:
		v.SetString(text)
	case reflect.Int64, reflect.Int, reflect.Int32:
		v.SetInt(1_000_000 + number%8_999_999)
	case reflect.Uint64, reflect.Uint, reflect.Uint32:
		v.SetUint(uint64(1_000_000 + number%8_999_999))
	case reflect.Int16, reflect.Int8:
		v.SetInt(100 + number%27)
	case reflect.Uint16, reflect.Uint8:
		v.SetUint(uint64(100 + number%155))
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		s.fill(v.Elem(), path)
		return
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			v.SetBytes([]byte(text))
			s.remember(text, path)
			return
		}
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		s.fill(v.Index(0), path+"[0]")
		return
	case reflect.Array:
		for i := range v.Len() {
			elements := &sample{number: s.number, outer: s.outer, depth: s.depth}
			elements.fill(v.Index(i), path+"."+strconv.Itoa(i))
		}
	default:
		return
	}
	s.remember(fmt.Sprint(v.Interface()), path)
	if v.CanInt() { // a type with a String method has two texts
		s.remember(strconv.FormatInt(v.Int(), 10), path)
	}
}

func (s *sample) fillStruct(v reflect.Value, path string) {
	for _, outer := range s.outer {
		if outer == v.Type() { // it contains itself
			return
		}
	}
	s.outer = append(s.outer, v.Type())
	defer func() { s.outer = s.outer[:len(s.outer)-1] }()
	for f, value := range v.Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch {
		case name == "" && f.Anonymous:
			s.fill(value, path)
			continue
		case name == "" || name == "-":
			name = f.Name
		}
		s.fill(value, strings.TrimPrefix(path+"."+name, "."))
	}
}

func (s *sample) remember(text, path string) { s.pairs = append(s.pairs, text, "{"+path+"}") }

// template replaces the sample values in key with the names of their fields.
func (s *sample) template(key string) string { return strings.NewReplacer(s.pairs...).Replace(key) }
