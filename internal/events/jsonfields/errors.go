package jsonfields

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/safetext/errtext"
)

// Errors about payloads and states are logged and stored, so they must not quote the data. Those of
// encoding/json quote values, and since Go 1.27 also the keys of maps.

// Unmarshal is like [json.Unmarshal], but its error names the field and quotes nothing of data. If an
// UnmarshalJSON or UnmarshalText method returned the error, its text is left out, because it may quote
// the value anywhere. errors.As finds the original error. In an interface, a number that a float64
// would change becomes a [json.Number].
func Unmarshal(data []byte, v any) error {
	err := unmarshalExactly(data, v)
	if err == nil {
		return nil
	}
	at := locate(err, reflect.TypeOf(v), data)
	text := at.reword(err)
	if text == "" {
		text = at.prefix(fmt.Sprintf("an UnmarshalJSON or UnmarshalText method returned %T", err))
	}
	return errtext.Reworded(text, err)
}

// Unquote returns err without the data that errors of the standard library in it quote. It keeps the rest
// of the text. If err comes from decoding data into the type rt, the result names the field. rt may be nil.
func Unquote(err error, rt reflect.Type, data []byte) (unquoted error) {
	if err == nil {
		return nil
	}
	defer func() {
		if recover() != nil { // in the method Error, for example of a nil pointer
			unquoted = errtext.Reworded(fmt.Sprintf("%T: its Error method panicked", err), err)
		}
	}()
	err = errtext.Bounded(err)
	if text := unquote(err.Error(), err, rt, data); text != err.Error() {
		return errtext.Reworded(text, err)
	}
	return err
}

func unquote(text string, err error, rt reflect.Type, data []byte) string {
	if err == nil {
		return text
	}
	if (location{}).reword(err) != "" {
		if !strings.Contains(text, err.Error()) {
			return text
		}
		reworded := locate(err, rt, data).reword(err)
		if strings.Contains(reworded, err.Error()) && strings.Contains(text, reworded) { // an inner call has added its place
			return text
		}
		return strings.ReplaceAll(text, err.Error(), reworded)
	}
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		for _, inner := range joined.Unwrap() {
			text = unquote(text, inner, rt, data)
		}
	}
	return unquote(text, errors.Unwrap(err), rt, data)
}

// location is the innermost value that is known to cause an error.
type location struct {
	path string       // as in [Missing]; empty for the whole payload
	rt   reflect.Type // nil if it is unknown
}

// locate finds the cause of err by decoding the parts of data one by one. The error itself cannot tell:
// most errors have no path, and in that of a type error a key looks like the name of a field.
func locate(err error, rt reflect.Type, data []byte) location {
	at := location{rt: rt}
	for i := 0; i < maxPath && at.rt != nil; i++ {
		inner, value := at.failingPart(err, data)
		if value == nil {
			break
		}
		at, data = inner, value
	}
	at.path = strings.TrimPrefix(at.path, ".")
	return at
}

// failingPart returns the first member or element of data that causes err, or no data.
func (at location) failingPart(err error, data []byte) (location, []byte) {
	rt, dec := behindPointers(at.rt), json.NewDecoder(bytes.NewReader(data))
	open, _ := dec.Token()
	isObject := open == json.Delim('{') && (rt.Kind() == reflect.Struct || rt.Kind() == reflect.Map)
	isList := open == json.Delim('[') && (rt.Kind() == reflect.Slice || rt.Kind() == reflect.Array)
	for (isObject || isList) && dec.More() {
		var name string
		if isObject {
			token, _ := dec.Token()
			name, _ = token.(string)
		}
		var value json.RawMessage
		if dec.Decode(&value) != nil {
			break
		}
		if part, quoted := partOf(rt, name); part.rt != nil && isSame(errorOf(part.rt, quoted, value), err) {
			return location{at.path + part.path, part.rt}, value
		}
	}
	return at, nil
}

// partOf returns where a member or element of rt is decoded to, and whether that has the option string.
func partOf(rt reflect.Type, name string) (part location, quoted bool) {
	if rt.Kind() == reflect.Map {
		return location{"{}", rt.Elem()}, false
	}
	if rt.Kind() != reflect.Struct {
		return location{"[]", rt.Elem()}, false
	}
	fields := Fields(rt)
	if i := named(fields, name); i >= 0 {
		return location{"." + fields[i].JSON, fields[i].Type}, fields[i].Quoted
	}
	return location{}, false
}

// errorOf returns the error of decoding value into rt.
func errorOf(rt reflect.Type, quoted bool, value []byte) error {
	defer func() { _ = recover() }() // a method may rely on a value that the outer type's method sets
	if quoted {
		rt, value = withOptionString(rt), fmt.Appendf(nil, `{"V":%s}`, value)
	}
	return json.Unmarshal(value, reflect.New(rt).Interface())
}

// isSame reports whether two errors are equal apart from their paths.
func isSame(a, b error) bool {
	x, isTypeError := errors.AsType[*json.UnmarshalTypeError](a)
	if y, ok := errors.AsType[*json.UnmarshalTypeError](b); ok && isTypeError {
		return x.Type == y.Type && x.Value == y.Value
	}
	return a != nil && a.Error() == b.Error()
}

func behindPointers(rt reflect.Type) reflect.Type {
	for i := 0; i < maxPath && rt != nil && rt.Kind() == reflect.Pointer; i++ { // a pointer type can point to itself
		rt = rt.Elem()
	}
	return rt
}

// plainErrors has the beginnings of the errors of encoding/json that quote data and have no type.
var plainErrors = [...]struct{ prefix, text string }{
	{"json: unknown field ", "an object has an unknown field"},
	{"json: invalid use of ,string struct tag", "the value does not fit the option string"},
	{"json: invalid number literal", "text is not a number"},
}

// reword returns a text without data for an error of the standard library, and otherwise "". It does
// not look at wrapped errors.
func (at location) reword(err error) string {
	switch e := err.(type) { //nolint:errorlint // the text of a wrapping error may quote more
	case *json.UnmarshalTypeError:
		kind, _, _ := strings.Cut(e.Value, " ") // of "number 4711.5"
		return fmt.Sprintf("%s is a JSON %s, want %v", at.subject(e), cmp.Or(kind, "value"), e.Type)
	case *json.SyntaxError:
		return at.prefix(fmt.Sprintf("%s, at byte %d", withoutQuotation(e.Error()), e.Offset))
	case *json.InvalidUnmarshalError:
		return e.Error()
	case *json.MarshalerError:
		if pointee(e.Type) == reflect.TypeFor[json.Number]() {
			return "text is not a number"
		}
	case *time.ParseError:
		return at.prefix(fmt.Sprintf("time does not have the layout %q", e.Layout))
	case *strconv.NumError:
		return at.prefix(fmt.Sprintf("text is not a number: %v", e.Err))
	}
	if strings.HasPrefix(pointee(reflect.TypeOf(err)).PkgPath(), "encoding/json/") { // v2 and jsontext, which Go 1.26 lacks
		return at.prefix(fmt.Sprintf("the JSON is not valid or does not fit its type (%T)", err))
	}
	for _, known := range plainErrors {
		if strings.HasPrefix(err.Error(), known.prefix) {
			return at.prefix(known.text)
		}
	}
	return ""
}

func (at location) prefix(text string) string {
	if at.path == "" {
		return text
	}
	return at.path + ": " + text
}

// subject names the value of a type error. The value lies inside the location if the Go type is unknown,
// or has a method that decodes into other types.
func (at location) subject(e *json.UnmarshalTypeError) string {
	switch {
	case behindPointers(at.rt) == behindPointers(e.Type):
		return cmp.Or(at.path, "payload")
	case e.Field != "" && !pathsHaveKeys():
		return e.Field
	case at.rt == nil && e.Field == "":
		return "payload"
	case at.rt == nil:
		return fmt.Sprintf("the value at byte %d", e.Offset)
	}
	return "a value in " + cmp.Or(at.path, "the payload")
}

// pathsHaveKeys reports whether encoding/json puts the keys of maps into the path of a type error.
var pathsHaveKeys = sync.OnceValue(func() bool {
	e, ok := errors.AsType[*json.UnmarshalTypeError](json.Unmarshal([]byte(`{"key":""}`), new(map[string]int)))
	return !ok || e.Field != ""
})

// withoutQuotation removes the character or escape sequence that the text of a syntax error quotes.
func withoutQuotation(text string) string {
	i := strings.IndexAny(text, "'\"`")
	if i < 0 {
		return text
	}
	quotation, err := strconv.QuotedPrefix(text[i:])
	if err != nil {
		quotation = text[i:]
	}
	return strings.TrimSpace(text[:i]) + text[i+len(quotation):]
}
