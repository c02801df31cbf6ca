package metadata

import (
	"encoding/json"
	"testing"
)

func TestMetadataIsStoredAsEncodingJSONWritesIt(t *testing.T) {
	t.Parallel()
	all := []map[string]string{nil, {}, {"": ""}, {"b": "1", "a": "", "ab": "x y"}, {"a": "\u2028"}}
	for c := range rune(300) {
		all = append(all, map[string]string{"name": string(c)}, map[string]string{string(c): "value", "m": "n"})
	}
	for _, md := range all {
		want, err := json.Marshal(md)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := Encode(md); err != nil || got != string(want) {
			t.Errorf("%s, %v; want %s", got, err, want)
		}
	}
}
