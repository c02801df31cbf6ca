package contract

import (
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/big"
	"math/rand/v2"
	"net"
	"net/netip"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"time"

	"github.com/google/uuid"
)

// Types for the property tests.
type (
	size      uint8 // an enum that travels as a name
	smallSize uint8 // size without its last value
	byPointer int   // like size, with pointer receivers
	priority  int
	lowOnly   int
	tint      string
	country   string // checks its text when it is read
	writeOnly int
	birthday  time.Time
	stamp     struct{ time.Time }
	nested    []nested
	Author    struct{ By string }
	Editor    struct{ By string }
	private   struct{ By string }
	signed    struct{ *Author }
	unsigned  struct{ *private }
	disputed  struct {
		Author
		Editor
	}
	annotated struct {
		time.Time
		Note string `json:",omitempty"`
	}
	node struct {
		Total big.Int
		Next  [1]*node
	}
)

var sizes = []string{"small", "medium", "large"}

func parseName[T ~uint8 | ~int](into *T, text []byte, names []string) error {
	i := slices.Index(names, string(text))
	if i < 0 {
		return errors.New("unknown name")
	}
	*into = T(i)
	return nil
}

func (size) Enum() []any                          { return []any{size(0), size(1), size(2)} }
func (s size) MarshalText() ([]byte, error)       { return []byte(sizes[s]), nil }
func (s *size) UnmarshalText(b []byte) error      { return parseName(s, b, sizes) }
func (smallSize) Enum() []any                     { return []any{0, 1} }
func (s smallSize) MarshalText() ([]byte, error)  { return []byte(sizes[s]), nil }
func (s *smallSize) UnmarshalText(b []byte) error { return parseName(s, b, sizes[:2]) }
func (*byPointer) Enum() []any                    { return []any{byPointer(0), byPointer(1), byPointer(2)} }
func (s *byPointer) MarshalText() ([]byte, error) { return []byte(sizes[*s]), nil }
func (s *byPointer) UnmarshalText(b []byte) error { return parseName(s, b, sizes) }
func (priority) Enum() []any                      { return []any{0, 1} }
func (lowOnly) Enum() []any                       { return []any{0} }
func (tint) Enum() []any                          { return []any{"red", "green"} }
func (writeOnly) MarshalText() ([]byte, error)    { return []byte("one"), nil }

func (c *country) UnmarshalText(text []byte) error {
	if *c = country(text); len(text) != 2 {
		return errors.New("want two letters")
	}
	return nil
}

var noon = time.Date(2026, 1, 2, 12, 0, 0, 5, time.UTC)

// wholeValues has one row of values for each type that must arrive.
var wholeValues = [][]any{
	{true, false},
	{"", `jörg "C:\new" <&>`},
	{0, math.MinInt64, math.MaxInt64},
	{int8(-128), int8(127)},
	{uint8(0), uint8(255)},
	{int32(math.MinInt32), int32(math.MaxInt32)},
	{uint32(math.MaxUint32)},
	{uint64(0), uint64(math.MaxUint64)},
	{float32(0.1), float32(math.MaxFloat32)},
	{0.0, math.Pi, math.MaxFloat64},
	{json.Number("0.12345678901234567890123")},
	{json.RawMessage(`{"a":[1]}`), json.RawMessage(`"a"`)},
	{[]byte{0, 255}, []byte(nil)},
	{map[string]any{"a": 1.5, "b": nil}},
	{noon, time.Time{}},
	{stamp{noon}},
	{time.Hour},
	{slog.LevelWarn},
	{*big.NewInt(-1250), *new(big.Int).Exp(big.NewInt(3), big.NewInt(70), nil)},
	{*big.NewRat(1, 3)},
	{uuid.NameSpaceDNS},
	{uuid.NullUUID{}, uuid.NullUUID{UUID: uuid.NameSpaceDNS, Valid: true}},
	{netip.MustParseAddr("2001:db8::1")},
	{netip.MustParsePrefix("192.0.2.0/24")},
	{net.ParseIP("192.0.2.1")},
	{sql.NullString{}, sql.NullString{String: "a", Valid: true}},
	{size(0), size(1), size(2)},
	{smallSize(0), smallSize(1)},
	{byPointer(0), byPointer(1), byPointer(2)},
	{priority(0), priority(1)},
	{lowOnly(0)},
	{tint("red"), tint("green")},
	{country("de")},
	{nested{nil, {nil}}},
	{Author{"a"}},
	{signed{}, signed{&Author{"a"}}},
	{node{*big.NewInt(1), [1]*node{{Total: *big.NewInt(2)}}}},
	{struct{}{}},
}

// lostValues has values that do not arrive, at least with Go 1.26.
var lostValues = [][]any{
	{writeOnly(1)},
	{birthday(noon)},
	{unsigned{&private{"a"}}},
	{disputed{Author{"a"}, Editor{"b"}}},
	{annotated{noon, "a"}},
	{url.URL{User: url.User("a")}},
	{[]error{errors.New("a")}},
	{map[string]big.Int{"a": *big.NewInt(1)}},
	{map[byPointer]int{1: 1}},
	{map[float64]int{1: 1}},
	{map[*netip.Addr]int{new(netip.MustParseAddr("192.0.2.1")): 1}},
	{1i},
}

// generated is a list of values of one type.
type generated []reflect.Value

func leaf(values []any) (g generated) {
	for _, v := range values {
		g = append(g, reflect.ValueOf(v))
	}
	return g
}

func (g generated) rt() reflect.Type { return g[0].Type() }

// into returns values of type rt, each of which put fills with a value of g.
func (g generated) into(rt reflect.Type, put func(outer, inner reflect.Value)) (all generated) {
	for _, v := range g {
		outer := reflect.New(rt).Elem()
		put(outer, v)
		all = append(all, outer)
	}
	if rt.Kind() != reflect.Struct && rt.Kind() != reflect.Array {
		all = append(all, reflect.Zero(rt))
	}
	return all
}

func (g generated) field(tag string) generated {
	rt := reflect.StructOf([]reflect.StructField{{Name: "V", Type: g.rt(), Tag: reflect.StructTag("json:" + strconv.Quote(tag))}})
	return g.into(rt, func(outer, v reflect.Value) { outer.Field(0).Set(v) })
}

var tags = []string{"v", "v,omitempty", "v,omitzero", "v,string", "v,string,omitempty", "€"}

var wrappers = []func(generated) generated{
	func(g generated) generated { return g },
	func(g generated) generated {
		return g.into(reflect.PointerTo(g.rt()), func(p, v reflect.Value) { p.Set(reflect.New(v.Type())); p.Elem().Set(v) })
	},
	func(g generated) generated {
		return g.into(reflect.SliceOf(g.rt()), func(s, v reflect.Value) { s.Set(reflect.Append(s, v)) })
	},
	func(g generated) generated {
		return g.into(reflect.ArrayOf(1, g.rt()), func(a, v reflect.Value) { a.Index(0).Set(v) })
	},
	func(g generated) generated {
		return g.into(reflect.MapOf(reflect.TypeFor[string](), g.rt()), func(m, v reflect.Value) {
			m.Set(reflect.MakeMap(m.Type()))
			m.SetMapIndex(reflect.ValueOf("k"), v)
		})
	},
	func(g generated) generated {
		if !g.rt().Comparable() {
			return g
		}
		return g.into(reflect.MapOf(g.rt(), reflect.TypeFor[int]()), func(m, v reflect.Value) {
			m.Set(reflect.MakeMap(m.Type()))
			m.SetMapIndex(v, reflect.ValueOf(1))
		})
	},
}

// recipe says how a type is made: a leaf, and then pairs of a wrapper and a tag.
type recipe []int

func newRecipe(r *rand.Rand) recipe {
	steps := make(recipe, 3+2*r.IntN(3))
	for i := range steps {
		steps[i] = r.Int()
	}
	return steps
}

func (steps recipe) build() generated {
	leaves := slices.Concat(wholeValues, lostValues)
	g := leaf(leaves[steps[0]%len(leaves)])
	for i := 1; i < len(steps); i += 2 {
		g = wrappers[steps[i]%len(wrappers)](g)
		if last := i+2 == len(steps); last || steps[i+1]/len(tags)%2 == 0 {
			g = g.field(tags[steps[i+1]%len(tags)])
		}
	}
	return g
}

// content prints everything in v, also unexported fields. JSON has one null, so a pointer to an empty
// value is printed like nil.
func content(v reflect.Value) string {
	var parts []string
	switch kind := v.Kind(); {
	case v.IsZero():
		return ""
	case kind == reflect.Pointer, kind == reflect.Interface:
		return content(v.Elem())
	case kind == reflect.Struct:
		for _, f := range v.Fields() {
			parts = append(parts, content(f))
		}
		if !slices.ContainsFunc(parts, func(s string) bool { return s != "" }) {
			return ""
		}
	case kind == reflect.Slice, kind == reflect.Array, kind == reflect.Map:
		for key, element := range v.Seq2() {
			parts = append(parts, content(key)+":"+content(element))
		}
		if slices.Sort(parts); kind == reflect.Array && slices.Equal(parts, []string{":"}) {
			return ""
		}
	default:
		return fmt.Sprintf("%#v", v)
	}
	return fmt.Sprint(parts)
}
