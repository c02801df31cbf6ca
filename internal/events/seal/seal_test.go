package seal_test

import (
	"bytes"
	"encoding/hex"
	"testing"

	"github.com/seambus/seambus/internal/events/seal"
)

var key = bytes.Repeat([]byte{0xa7}, seal.KeyBytes)

// A Python program wrote this payload from the description in the package's comment.
const stored = "077365616d62757301026b31106170706c69636174696f6e2f6a736f6ee3bf1d4c382fc480de0ad0fd3ad561b7d40042628c3f5e632074" +
	"ed010f2db7da88c45d70d4c3a19f951ade14803687eadddc49d41e7d8c628ea8846c342f8c9b0bdad5d633451b518f1eeee42b7ffc"

func open(data []byte, bound ...string) ([]byte, error) {
	s, err := seal.Parse(data)
	if err != nil {
		return nil, err
	}
	return s.Open(key, bound...)
}

func TestStoredPayloadStaysReadable(t *testing.T) {
	data, _ := hex.DecodeString(stored)
	if plain, err := open(data, "id", "type", ""); err != nil || string(plain) != `{"n":1}` {
		t.Errorf("%q, %v", plain, err)
	}
	if _, err := open(data, "idt", "ype", ""); err == nil {
		t.Error("the border between id and type is not bound")
	}
}

func FuzzParsers(f *testing.F) {
	valid, _ := hex.DecodeString(stored)
	for _, seed := range [][]byte{valid, key, []byte(hex.EncodeToString(key)), []byte("\xff\xfea\x00"), []byte("'p6enp6enp6enp6enp6enp6enp6enp6enp6enp6enp6c='\r\n")} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if _, err := open(data, "id", "type", ""); (err == nil) != bytes.Equal(data, valid) {
			t.Errorf("Open returned %v", err)
		}
		if got, err := seal.ParseKey(data); (err == nil) != (len(got) == seal.KeyBytes) {
			t.Errorf("ParseKey returned %d bytes and %v", len(got), err)
		}
		contentType := string(data[:min(len(data), 255)])
		sealed, err := seal.Seal("k", key, contentType, data)
		if err != nil || len(sealed) > len(data)+seal.Overhead(contentType) {
			t.Fatalf("Seal returned %d bytes and %v", len(sealed), err)
		}
		if plain, err := open(sealed); err != nil || !bytes.Equal(plain, data) {
			t.Errorf("Open returned %q and %v", plain, err)
		}
	})
}
