package event_test

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"image"
	"io"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/header"
)

// as returns an event whose field X contains v.
func as[T any](v T) with[T] { return with[T]{ID: "a", X: v} }

// transfer sends e to a consumer with another type, and returns the consumer's error.
func transfer(t *testing.T, codec event.Codec, e, consumer event.Event) error {
	t.Helper()
	sent, err := event.NewTopic("t", e).WithCodec(codec).Encode(t.Context(), e)
	if err != nil {
		t.Fatal(err)
	}
	received, err := event.FromMessage(sent.Message())
	if err != nil {
		t.Fatal(err)
	}
	_, err = event.NewTopic("t", consumer).WithCodec(codec).Decode(received)
	return err
}

func wantLacking(t *testing.T, name string, err error, fields string) {
	t.Helper()
	if errors.Is(err, event.ErrContract) != (fields != "") || err != nil && !strings.Contains(err.Error(), "fields "+fields+": ") {
		t.Errorf("%s: got %v, want the missing fields %q", name, err, fields)
	}
}

type (
	items[T any] struct{ ID, Items T }
	lines[T any] struct{ ID, Lines T }

	sentLine struct {
		SKU  string
		Note string `json:"note,omitempty"`
	}
	noteOfLine struct{ Note string }
	tree       struct {
		Name     string
		Children []tree
	}
	customLine struct{}
)

func (customLine) MarshalJSON() ([]byte, error) { return []byte(`{"sku":"a"}`), nil }

type selfMarshaling struct{ with[int] }

func (selfMarshaling) MarshalJSON() ([]byte, error) { return []byte(`{"X":1}`), nil }

func TestProducerListsItsOptionalFields(t *testing.T) {
	t.Parallel()
	type large [100]struct {
		A, B, C, D, E, F, G, H struct {
			A, B, C, D, E, F, G, H, I, J, K, L, M, N, O, P, Q struct {
				A, B, C int `json:",omitempty"`
			}
		}
	}
	for _, c := range []struct {
		e    event.Event
		want string
	}{
		{with[int]{}, "-"},
		{with[*time.Time]{}, "-"},
		{with[[]byte]{}, "-"},
		{optional{}, "ID,X,At"},
		{embeddingPointer{}, "Tenant"},
		{with[[]*sentLine]{}, "X.note"},
		{with[map[string]sentLine]{}, "X.{},X.{}.note"},
		{with[map[string]int]{}, "X.*"},
		{with[any]{}, "X.*"},
		{with[json.RawMessage]{}, "X.*"},
		{with[customLine]{}, "X.*"},
		{with[tree]{}, "X.Children.*"},
		{with[*large]{}, "X.A.*,X.B.*,X.C.*,X.D.*,X.E.*,X.F.*,X.G.*,X.H.*"},
		{selfMarshaling{}, ""},
	} {
		env, err := event.NewTopic("t", c.e).Encode(t.Context(), c.e)
		if err != nil || env.Message().Metadata[header.Optional] != c.want {
			t.Errorf("%T: got %+v, %v, want the header %q", c.e, env, err, c.want)
		}
	}
	env, err := event.NewTopic("t", optional{}).WithCodec(otherJSON{}).Encode(t.Context(), optional{})
	if err != nil || env.Message().Metadata[header.Optional] != "" {
		t.Errorf("another codec: got %+v, %v, want no header", env, err)
	}
}

func TestListOfOptionalFieldsDistinguishesOmittedFromRenamed(t *testing.T) {
	t.Parallel()
	type (
		byName  struct{ First, Second noteOfLine }
		extends struct {
			SKU, Note string
			Tags      []string `json:",omitempty"`
		}
		snakeCase struct {
			Note string `json:"gift_note,omitempty"`
		}
	)
	line := sentLine{SKU: "a"}
	for _, c := range []struct {
		name           string
		sent, consumer event.Event
		lacks          string
	}{
		{"subset with an omitted field", as(line), with[noteOfLine]{}, ""},
		{"subset in a list", as([]sentLine{line}), with[[]*noteOfLine]{}, ""},
		{"subset in a map", as(map[string]sentLine{"k": line}), with[map[string]noteOfLine]{}, ""},
		{"map read as a struct", as(map[string]sentLine{"first": line, "third": line}), with[byName]{}, ""},
		{"struct read as a map", as(struct{ First sentLine }{line}), with[map[string]noteOfLine]{}, ""},
		{"interface", as[any](map[string]any{"other": image.Point{}}), with[byName]{}, ""},
		{"custom marshaler", as(customLine{}), with[noteOfLine]{}, ""},
		{"consumer adds an optional list", as(line), with[extends]{}, ""},
		{"consumer adds fields to the same struct", as(struct{ ID []int }{}), with[items[[]int]]{}, ""},
		{"null list beside an unknown field", as(struct{ ID, Items, More []int }{}), with[items[[]int]]{}, ""},

		{"number", as(lines[int]{}), with[items[int]]{}, "X.Items"},
		{"list", as(lines[[]int]{}), with[items[[]int]]{}, "X.Items"},
		{"map", as(lines[map[string]int]{}), with[items[map[string]int]]{}, "X.Items"},
		{"pointer", as(lines[*int]{}), with[items[*int]]{}, "X.Items"},
		{"in the values of a map", as(map[string]lines[int]{"k": {}}), with[map[string]items[int]]{}, "X{}.Items"},
		{"in a struct of a library", as(struct{ X, Z int }{}), with[image.Point]{}, "X.Y"},
		{"name that begins like an optional one", as(line), with[struct{ Notes, Not string }]{}, "X.Not, X.Notes"},
		{"other spelling of an optional field", as(snakeCase{"a"}), with[struct{ GiftNote string }]{}, "X.GiftNote"},
		{"other spelling in an interface", as[any](snakeCase{"a"}), with[struct{ GiftNote *string }]{}, "X.GiftNote"},
	} {
		wantLacking(t, c.name, transfer(t, nil, c.sent, c.consumer), c.lacks)
	}
}

func TestWithoutTheListOnlyStructsOfLibrariesMayLackFields(t *testing.T) {
	t.Parallel()
	type (
		embedsLibrary struct {
			ofConsumer
			image.Point

			Name string
		}
		links struct {
			Links  int `json:"links"`
			Others int `json:"others,omitempty"`
		}
	)
	for _, c := range []struct {
		consumer    event.Event
		data, lacks string
	}{
		{embedsLibrary{}, `{"name":"a","x":1,"z":2}`, ""},
		{embedsLibrary{}, `{"x":1,"z":2}`, "Name"},
		{with[[]image.Rectangle]{}, `{"id":"a","x":[{"min":{"z":1},"other":1}]}`, ""},
		{with[runtime.MemStats]{}, `{"id":"a","x":{"BySize":[{"other":1}]}}`, ""}, // an anonymous struct of a library
		{with[runtime.MemStats]{}, `{"id":"a","x":{"by_size":[]}}`, "X.BySize"},
		{with[struct{ Own int }]{}, `{"id":"a","x":{"other":1}}`, "X.Own"},
		{with[items[[]int]]{}, `{"id":"a","x":{"lines":[]}}`, ""},
		{with[items[[]int]]{}, `{"id":"a","x":{"_ITEMS":[]}}`, "X.Items"},
		{with[links]{}, `{"id":"a","x":{"_links":1,"links":0,"_others":1}}`, ""},
		{with[links]{}, ` { "id" : "\"}\\" , "y" : [ {"]":-1e3}, true ], "x" : { "l\u0069nks" : 0 , "z" : null } } `, ""},
	} {
		_, err := event.NewTopic("t", c.consumer).Decode(&event.Envelope{Type: "e", Data: []byte(c.data)})
		wantLacking(t, c.data, err, c.lacks)
	}
}

func TestDecoderThatCopiesTheHeadersKeepsTheListOfOptionalFields(t *testing.T) {
	t.Parallel()
	env := &event.Envelope{Type: "e", Metadata: map[string]string{header.Optional: "coupon, x"}, Data: []byte(`{"id":"a","other":1}`)}
	if _, err := event.NewTopic("t", with[int]{}).Decode(env); err != nil || env.Message().Metadata[header.Optional] == "" {
		t.Errorf("got %v, and the headers %v", err, env.Message().Metadata)
	}
}

type (
	wrapping    struct{ event.JSON }
	compressing struct{ event.JSON }
	// storing replaces the payload with a reference.
	storing struct {
		event.JSON

		bucket *[]byte
	}
)

func (c compressing) Marshal(v any) ([]byte, error) {
	var packed bytes.Buffer
	data, err := c.JSON.Marshal(v)
	w := gzip.NewWriter(&packed)
	_, writeErr := w.Write(data)
	err = errors.Join(err, writeErr, w.Close())
	return packed.Bytes(), err
}

func (c compressing) Unmarshal(packed []byte, v any) error {
	r, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return err
	}
	data, err := io.ReadAll(r)
	return errors.Join(err, c.JSON.Unmarshal(data, v))
}

func (c storing) Marshal(v any) (_ []byte, err error) {
	*c.bucket, err = c.JSON.Marshal(v)
	return []byte(`{"object":"1"}`), err
}

func (c storing) Unmarshal(_ []byte, v any) error { return c.JSON.Unmarshal(*c.bucket, v) }

func TestCodecThatEmbedsJSONKeepsItsChecks(t *testing.T) {
	t.Parallel()
	for _, codec := range []event.Codec{wrapping{}, &wrapping{}, &event.JSON{}} {
		name := reflect.TypeOf(codec).String()
		wantLacking(t, name, transfer(t, codec, as(lines[int]{}), with[items[int]]{}), "X.Items")
		wantLacking(t, name, transfer(t, codec, as(sentLine{}), with[noteOfLine]{}), "")
		if _, err := event.NewTopic("t", with[error]{}).WithCodec(codec).Encode(t.Context(), with[error]{}); err == nil {
			t.Errorf("%s encodes a field that JSON loses", name)
		}
	}
	for _, codec := range []event.Codec{compressing{}, storing{bucket: new([]byte)}} {
		wantLacking(t, reflect.TypeOf(codec).String(), transfer(t, codec, as(0), with[int]{}), "")
	}
}

func TestCheckOfNamesAllocatesNothing(t *testing.T) {
	e := as([]items[*int]{{}, {}})
	allocations := func(codec event.Codec) float64 {
		topic := event.NewTopic("t", e).WithCodec(codec)
		return testing.AllocsPerRun(100, func() {
			env, err := topic.Encode(t.Context(), e)
			if err == nil {
				_, err = topic.Decode(env)
			}
			if err != nil || env.Message() == nil {
				t.Fatal(err)
			}
		})
	}
	if checked, unchecked := allocations(event.JSON{}), allocations(otherJSON{}); checked > unchecked {
		t.Errorf("%v allocations with the header and the check, %v without", checked, unchecked)
	}
}
