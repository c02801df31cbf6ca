package jsonfields_test

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/events/jsonfields"
)

// The tests in this file compare with encoding/json, so they hold for each version of Go.

// written returns the members that encoding/json writes for v.
func written(t *testing.T, v any) (object map[string]any) {
	t.Helper()
	data, err := json.Marshal(v)
	if err == nil {
		err = json.Unmarshal(data, &object)
	}
	if err != nil {
		t.Fatalf("%T: %v", v, err)
	}
	return object
}

func withTag(tag string, v any) reflect.Value {
	s := reflect.New(reflect.StructOf([]reflect.StructField{{Name: "V", Type: reflect.TypeOf(v), Tag: reflect.StructTag("json:" + strconv.Quote(tag))}}))
	s.Elem().Field(0).Set(reflect.ValueOf(v))
	return s
}

func TestTagsMeanWhatTheyMeanToEncodingJSON(t *testing.T) {
	t.Parallel()
	for _, tag := range []string{
		"", "v", "-,", "€", "a b", "a.b/c~", "it's", `a\b`, "'a,b'", "<ü>", "\t", ",omitempty", "v,omitzero", "v,omitempty ", "v, omitempty", "v,omitEmpty",
		"v,string", "v,string,omitempty", "v,unknown", "v,case:strict", ",embed", ",inline",
	} {
		full := withTag(tag, 1)
		rt := full.Type().Elem()
		fields := jsonfields.Fields(rt)
		if len(fields) != 1 {
			t.Fatalf("%q: %d fields", tag, len(fields))
		}
		f := fields[0]
		if value := written(t, full.Interface())[f.JSON]; value == nil || f.Quoted != (value == "1") {
			t.Errorf("%q: the name is %q and Quoted is %t, but the JSON is %v", tag, f.JSON, f.Quoted, written(t, full.Interface()))
		}
		if zero := written(t, withTag(tag, 0).Interface()); f.Required() != (len(zero) == 1) {
			t.Errorf("%q: Required is %t, but zero is written as %v", tag, f.Required(), zero)
		}
		if empty := written(t, withTag(tag, []int{}).Interface()); f.OmitEmpty != (len(empty) == 0) {
			t.Errorf("%q: OmitEmpty is %t, but an empty list is written as %v", tag, f.OmitEmpty, empty)
		}
		if f.Required() && !f.Quoted {
			data, err := json.Marshal(map[string]int{strings.ToUpper(f.JSON): 1})
			if err != nil {
				t.Fatal(err)
			}
			got := reflect.New(rt)
			missing, _ := jsonfields.Missing(rt, data)
			if err := json.Unmarshal(data, got.Interface()); err != nil || got.Elem().IsZero() != (len(missing) == 1) {
				t.Errorf("%q: %s lacks %q, but is read as %v (%v)", tag, data, missing, got.Elem(), err)
			}
		}
	}
}

type (
	Left   struct{ A, B int }
	Right  struct{ A, C int }
	hidden struct{ D int }
	tagged struct {
		Other int `json:"A"`
	}
	Number int
	Chain  struct {
		*Chain
		E int
	}
	Middle struct{ Left }
	First  struct{ Middle }
	Second struct{ Middle }
)

func TestFieldsAreThoseThatEncodingJSONWrites(t *testing.T) {
	t.Parallel()
	for _, v := range []any{
		struct {
			Left
			*Right
		}{Left{1, 2}, &Right{3, 4}},
		struct {
			Left
			tagged
		}{Left{1, 2}, tagged{3}},
		struct {
			Left
			A int
		}{Left{1, 2}, 3},
		struct {
			hidden
			Number
			Left `json:"left"`
		}{hidden{1}, 2, Left{3, 4}},
		struct {
			hidden `json:"named"`
			Left   `json:"€"`
			Right  `json:"-"`
		}{hidden{1}, Left{2, 3}, Right{4, 5}},
		struct {
			First
			Second
		}{First{Middle{Left{1, 2}}}, Second{Middle{Left{3, 4}}}},
		Chain{&Chain{nil, 1}, 2},
		withTag(",embed", Left{1, 2}).Elem().Interface(),
	} {
		var names []string
		object := written(t, v)
		for _, f := range jsonfields.Fields(reflect.TypeOf(v)) {
			names = append(names, f.JSON)
		}
		if slices.Sort(names); !slices.Equal(names, slices.Sorted(maps.Keys(object))) {
			t.Errorf("%T has the fields %q, but is written as %v", v, names, object)
		}
	}
}

type (
	readsText string
	readsJSON string
	appends   struct{ text string }
)

func (r *readsText) UnmarshalText(text []byte) error  { *r = readsText(text); return nil }
func (r *readsJSON) UnmarshalJSON(data []byte) error  { return json.Unmarshal(data, (*string)(r)) }
func (a appends) AppendText(b []byte) ([]byte, error) { return append(b, a.text...), nil }
func (a *appends) UnmarshalText(text []byte) error    { a.text = string(text); return nil }

// Each of these values arrives with only one of Go 1.26 and Go 1.27, or with both.
func TestLossesAreThoseOfThisVersionOfGo(t *testing.T) {
	t.Parallel()
	for _, sent := range []reflect.Value{
		withTag("v", map[float64]int{0.5: 1}), withTag("v", appends{"a"}), withTag("v", map[appends]int{{"a"}: 1}),
		withTag("v,string", readsText("a")), withTag("v,string", readsJSON("a")), withTag("v,string", json.Number("1")),
		withTag("v,format:base64", []byte{1}), withTag(",embed", map[string]int{"a": 1}),
	} {
		got := reflect.New(sent.Type().Elem())
		data, err := json.Marshal(sent.Interface())
		arrives := err == nil && json.Unmarshal(data, got.Interface()) == nil && reflect.DeepEqual(got.Interface(), sent.Interface())
		if losses := jsonfields.Losses(sent.Type().Elem()); arrives != (losses == nil) {
			t.Errorf("%s: %v arrives as %v (%v), but the losses are %q", sent.Type(), sent.Elem(), got.Elem(), err, losses)
		}
	}
}
