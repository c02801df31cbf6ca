package event_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
)

type addressChanged struct{ Street string }

func (addressChanged) EventType() string    { return "address.changed" }
func (addressChanged) PartitionKey() string { return "7" }

var (
	addresses  = event.NewTopic("addresses", addressChanged{})
	keyA, keyB = bytes.Repeat([]byte{0xfb}, 32), bytes.Repeat([]byte{0xfc}, 32)
)

// vault stands for the client of a key service.
type vault map[string][]byte

func (vault) Current(context.Context) (string, error) { return "a", nil }

func (v vault) Key(_ context.Context, name string) ([]byte, error) {
	if v[name] == nil {
		return nil, event.Permanent(errors.New("no such key"))
	}
	return v[name], nil
}

func ExampleTopic_WithEncryption() {
	topic := addresses.WithEncryption(vault{"a": keyA}) // or event.KeyFiles("/run/secrets/addresses")
	env, err := topic.Encode(context.Background(), addressChanged{"Elm Street"})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(env.Type, env.ContentType, bytes.Contains(env.Data, []byte("Elm Street")))
	fmt.Println(topic.Decode(env))
	// Output:
	// address.changed application/vnd.seambus.encrypted false
	// {Elm Street} <nil>
}

func encodeAddress(t *testing.T, topic *event.Topic) *event.Envelope {
	t.Helper()
	env, err := topic.Encode(t.Context(), addressChanged{"Elm Street"})
	if err != nil {
		t.Fatal(err)
	}
	return env
}

func TestEachChangeOfACiphertextIsAContractBreak(t *testing.T) {
	keys := vault{"a": keyA}
	env := encodeAddress(t, addresses.WithEncryption(keys))
	try := func(what string, change func(*event.Envelope)) {
		e := *env
		e.Data = bytes.Clone(e.Data)
		change(&e)
		if _, err := e.Decrypt(t.Context(), keys); !errors.Is(err, event.ErrContract) {
			t.Errorf("%s: %v", what, err)
		}
	}
	try("id", func(e *event.Envelope) { e.ID = "other" })
	try("type", func(e *event.Envelope) { e.Type = "other" })
	try("schema version", func(e *event.Envelope) { e.SchemaVersion = "2" })
	try("longer", func(e *event.Envelope) { e.Data = append(e.Data, 0) })
	for i := range 8 * len(env.Data) {
		try(fmt.Sprint("bit ", i), func(e *event.Envelope) { e.Data[i/8] ^= 1 << (i % 8) })
		try(fmt.Sprint("cut at ", i/8), func(e *event.Envelope) { e.Data = e.Data[:i/8] })
	}
}

func TestMissingOrWrongKeyIsUnavailable(t *testing.T) {
	env := encodeAddress(t, addresses.WithEncryption(vault{"a": keyA}))
	env.ContentType = "application/json" // as a decoder may set it
	for i, keys := range []event.Keys{nil, (*vault)(nil), vault{}, vault{"a": keyA[:16]}, event.KeyFiles("missing"), vault{"a": keyB}} {
		topic := addresses.WithEncryption(keys)
		if _, err := topic.Decode(env); !errors.Is(err, event.ErrUnavailable) || errors.Is(err, event.ErrPermanent) {
			t.Errorf("keys %d: Decode returned %v", i, err)
		}
		if _, err := topic.Encode(t.Context(), addressChanged{}); i < 5 && !errors.Is(err, event.ErrUnavailable) {
			t.Errorf("keys %d: Encode returned %v", i, err)
		}
	}
}

type unwritableAddress struct{ addressChanged }

func (e unwritableAddress) MarshalJSON() ([]byte, error) { return nil, errors.New(e.Street) }

func TestEncodeOfAnEncryptedTopicQuotesNoData(t *testing.T) {
	e := unwritableAddress{addressChanged{"Elm Street"}}
	_, err := event.NewTopic("addresses", e).WithEncryption(vault{"a": keyA}).Encode(t.Context(), e)
	if err == nil || strings.Contains(err.Error(), e.Street) {
		t.Error(err)
	}
}

func saveKeyFile(t *testing.T, dir, name, content string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestKeyFilesAreReadAsPeopleSaveThem(t *testing.T) {
	b64, hexed := base64.StdEncoding.EncodeToString(keyA), hex.EncodeToString(keyA)
	read := func(content string) ([]byte, error) {
		dir := t.TempDir()
		saveKeyFile(t, dir, "a.key", content)
		return event.KeyFiles(dir).Key(t.Context(), "a")
	}
	for _, content := range []string{
		string(keyA), b64, b64 + "\n", "\ufeff" + b64 + "\r\n", `"` + b64 + "\" \r\n", b64 + "\u00a0", base64.RawURLEncoding.EncodeToString(keyA),
		strings.ToUpper(hexed), hexed[:60] + "\n" + hexed[60:], "\xff\xfe" + strings.Join(strings.Split(b64+"\r\n", ""), "\x00") + "\x00",
	} {
		if key, err := read(content); err != nil || !bytes.Equal(key, keyA) {
			t.Errorf("%q: %x, %v", content, key, err)
		}
	}
	for _, content := range []string{" \n", hexed[:32], b64[:40], "correct horse battery staple 123", "KEY=" + b64, strings.Repeat(b64, 100)} {
		if _, err := read(content); err == nil || !strings.Contains(err.Error(), "a.key") || strings.Contains(err.Error(), content) {
			t.Errorf("%q: %v", content, err)
		}
	}
}

func TestKeyFilesRotateWithoutARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		topic := addresses.WithEncryption(event.KeyFiles(dir))
		wantCurrent := func(want string) {
			t.Helper()
			await.Virtual(time.Second)
			if got, err := topic.Keys().Current(t.Context()); got != want || (err == nil) != (want != "") {
				t.Fatalf("current key is %q, want %q: %v", got, want, err)
			}
		}
		saveKeyFile(t, dir, "a", string(keyA))
		saveKeyFile(t, dir, "README.md", "not a key")
		wantCurrent("")
		saveKeyFile(t, dir, "current", "a\r\n")
		wantCurrent("a")
		first := encodeAddress(t, topic)
		saveKeyFile(t, dir, "current", "")
		wantCurrent("a")
		saveKeyFile(t, dir, "current", "b")
		wantCurrent("")
		saveKeyFile(t, dir, "b.key", string(keyB))
		wantCurrent("b")
		for _, env := range []*event.Envelope{encodeAddress(t, addresses), first, encodeAddress(t, topic)} {
			if e, err := topic.Decode(env); e != (addressChanged{"Elm Street"}) {
				t.Error(e, err)
			}
		}
		current := filepath.Join(dir, "current")
		if err := errors.Join(os.Remove(filepath.Join(dir, "a")), os.Remove(current), os.Symlink("b.key", current)); err != nil {
			t.Fatal(err)
		}
		wantCurrent("b")
		if _, err := topic.Decode(first); !errors.Is(err, event.ErrUnavailable) {
			t.Error("with a removed key:", err)
		}
	})
}

func BenchmarkEncryptAndDecrypt(b *testing.B) {
	env, keys := &event.Envelope{ID: event.NewID(), Type: "address.changed", Data: make([]byte, 500)}, vault{"a": keyA}
	for b.Loop() {
		sealed, err := env.Encrypt(b.Context(), keys)
		if err == nil {
			_, err = sealed.Decrypt(b.Context(), keys)
		}
		if err != nil {
			b.Fatal(err)
		}
	}
}
