//go:build go1.27 && goexperiment.jsonv2

package jsonfields_test

import (
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/events/jsonfields"
)

type streamed struct{ n int }

func (s *streamed) MarshalJSONTo(enc *jsontext.Encoder) error { return jsonv2.MarshalEncode(enc, s.n) }
func (s *streamed) UnmarshalJSONFrom(dec *jsontext.Decoder) error {
	return jsonv2.UnmarshalDecode(dec, &s.n)
}

func TestMethodsOfJSONv2WriteAndReadAValue(t *testing.T) {
	t.Parallel()
	v := struct{ V streamed }{streamed{7}}
	if losses := jsonfields.Losses(reflect.TypeOf(v)); losses != nil {
		t.Error(losses)
	}
	if got := written(t, jsonfields.Addressable(v)); got["V"] != 7.0 {
		t.Errorf("written as %v", got)
	}
}

func TestErrorsOfJSONv2QuoteNoData(t *testing.T) {
	t.Parallel()
	for _, data := range []string{`{"secret":"1"}`, `{"secret":1,"secret":2}`, `{"secret":x}`} {
		err := jsonfields.Unquote(fmt.Errorf("read: %w", jsonv2.Unmarshal([]byte(data), new(map[string]int))), nil, nil)
		if text := err.Error(); !strings.HasPrefix(text, "read: the JSON") || strings.Contains(text, "secret") {
			t.Errorf("%s: %s", data, text)
		}
	}
}
