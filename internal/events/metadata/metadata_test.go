package metadata

import (
	"encoding/json"
	"maps"
	"math/rand/v2"
	"testing"
)

func TestDecodeReadsWhatJSONReads(t *testing.T) {
	texts := []string{
		`{}`, `{"a":"b"}`, `{"a":"b","c":""}`, `{"":"é\u00e9"}`, `{"a": "b"}`, ` {"a":"b"} `, `{"a":"b","a":"c"}`, `null`,
		"", "{", "}", `{"a"`, `{"a":`, `{"a":"`, `{"a":"b`, `{"a":"b"`, `{"a":"b",`, `{"a":"b",}`, `{"a":"b"}}`, `{"a":"b"}x`, `{"a":1}`, `{"a":null}`, `["a"]`, `"a"`,
		`{"a":"b";"c":"d"}`, `{"a","b"}`, "{\"a\":\"\x01\"}", "{\"a\":\"\xff\"}", `{a:"b"}`,
	}
	random := rand.New(rand.NewPCG(1, 2))
	const written = `{}"":,\ab é`
	for range 20_000 {
		text := []byte(`{"a":"b","c":"d"}`)
		for range random.IntN(3) {
			text[random.IntN(len(text))] = written[random.IntN(len(written))]
		}
		texts = append(texts, string(text))
	}
	for _, text := range texts {
		var want map[string]string
		wantErr := json.Unmarshal([]byte(text), &want)
		got, err := Decode(text)
		if got == nil || (err == nil) != (wantErr == nil) || err == nil && !maps.Equal(got, want) {
			t.Errorf("%q: got %q and error %v, want %q and error %v", text, got, err, want, wantErr)
		}
	}
}

func BenchmarkDecode(b *testing.B) {
	const text = `{"ce_id":"01JF0000000000000000000000","ce_type":"order.placed","ce_source":"/shop","ce_time":"2026-01-02T03:04:05Z","ce_partitionkey":"order-41"}`
	b.Run("Decode", func(b *testing.B) {
		for b.Loop() {
			if _, err := Decode(text); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("encoding/json", func(b *testing.B) {
		for b.Loop() {
			var md map[string]string
			if err := json.Unmarshal([]byte(text), &md); err != nil {
				b.Fatal(err)
			}
		}
	})
}
