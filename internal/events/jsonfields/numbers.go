package jsonfields

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// encoding/json reads each number in an interface as a float64, which changes an id of 64 bits. Handlers
// assert float64, so only the numbers that it cannot hold get another type.

const (
	safeDigits  = 15      // a float64 keeps each number with this many digits
	safeInteger = 1 << 53 // above it, a float64 skips integers
)

// unmarshalExactly is [json.Unmarshal], but leaves a number in an interface as a [json.Number] if a float64
// would change it.
func unmarshalExactly(data []byte, v any) error {
	ptr := reflect.ValueOf(v)
	mayChange := ptr.Kind() == reflect.Pointer && hasInterface(ptr.Type()) && hasLongNumber(data)
	if !mayChange || !json.Valid(data) { // a Decoder would accept text after the value
		return json.Unmarshal(data, v)
	}
	if err := decodeNumbers(data, v); err != nil {
		return err
	}
	restoreFloats(ptr)
	return nil
}

// decodeNumbers reads each number in an interface as a [json.Number].
func decodeNumbers(data []byte, v any) error {
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.UseNumber()
	return dec.Decode(v)
}

// hasLongNumber may also report digits in a string.
func hasLongNumber(data []byte) bool {
	digits := 0
	for _, c := range data {
		if '0' <= c && c <= '9' {
			digits++
		} else if c != '.' {
			digits = 0
		}
		if digits > safeDigits {
			return true
		}
	}
	return false
}

// hasInterface reports whether encoding/json fills an interface somewhere in rt.
var hasInterface = cached(func(rt reflect.Type) bool { return reachesInterface(rt, make(map[reflect.Type]bool)) })

func reachesInterface(rt reflect.Type, seen map[reflect.Type]bool) bool {
	if rt.Kind() == reflect.Interface {
		return true
	}
	if !isComposite(rt) || seen[rt] || readsItself(rt) {
		return false
	}
	seen[rt] = true
	if rt.Kind() != reflect.Struct {
		return reachesInterface(rt.Elem(), seen)
	}
	return slices.ContainsFunc(Fields(rt), func(f *Field) bool { return reachesInterface(f.Type, seen) })
}

// restoreFloats replaces each [json.Number] in the interfaces of v by a float64, if that keeps its digits.
func restoreFloats(v reflect.Value) {
	if !v.IsValid() || !hasInterface(v.Type()) {
		return
	}
	switch v.Kind() { //nolint:exhaustive // the others contain no interface
	case reflect.Interface:
		if n, ok := reflect.TypeAssert[json.Number](v); !ok {
			restoreFloats(v.Elem())
		} else if f, exact := asFloat(n); exact && v.CanSet() && v.NumMethod() == 0 {
			v.Set(reflect.ValueOf(f))
		}
	case reflect.Pointer:
		restoreFloats(v.Elem())
	case reflect.Slice, reflect.Array:
		for _, element := range v.Seq2() {
			restoreFloats(element)
		}
	case reflect.Map:
		settable := reflect.New(v.Type().Elem()).Elem()
		for key, element := range v.Seq2() {
			settable.Set(element)
			restoreFloats(settable)
			v.SetMapIndex(key, settable)
		}
	case reflect.Struct:
		for _, f := range Fields(v.Type()) {
			if field, err := v.FieldByIndexErr(f.index); err == nil {
				restoreFloats(field)
			}
		}
	}
}

// asFloat returns false if a float64 does not keep n. All integers above 2^53 count as changed, so that
// the ids of one system have one type.
func asFloat(n json.Number) (f float64, exact bool) {
	f, err := n.Float64()
	if !strings.ContainsAny(string(n), ".eE") {
		i, err := n.Int64()
		return f, err == nil && -safeInteger <= i && i <= safeInteger
	}
	digits := significant(string(n))
	// Some producers write the shortest text for a float64, and others a fixed number of digits.
	shortest, rounded := strconv.FormatFloat(f, 'e', -1, 64), strconv.FormatFloat(f, 'e', len(digits)-1, 64)
	return f, err == nil && (digits == significant(shortest) || digits == significant(rounded))
}

// significant returns the digits of a number, without its exponent and the zeros at both ends.
func significant(number string) string {
	mantissa, _, _ := strings.Cut(strings.ToLower(number), "e")
	return strings.Trim(strings.Replace(mantissa, ".", "", 1), "-0")
}
