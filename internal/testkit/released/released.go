// Package released lets tests check that this module still has everything that the last release
// had. Each test describes one kind of thing, such as metrics or flags, as lines of text.
// internal/systest/released/testdata has the lines of the release, and its stored data.
package released

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
)

// recordVar is the environment variable that makes [Check] write the file. `make release-record` sets it.
const recordVar = "SEAMBUS_RECORD_RELEASE"

// The data is in the module of the system tests, so that users do not download it.
const (
	systest = "internal/systest"
	data    = systest + "/released/testdata"
)

// Check fails t if a line of the released file is not among lines. New lines pass.
func Check(t *testing.T, file string, lines []string) {
	t.Helper()
	name := filepath.Join(Dir(t), file)
	now := slices.Compact(slices.Sorted(slices.Values(lines)))
	if os.Getenv(recordVar) != "" {
		if err := os.WriteFile(name, []byte(strings.Join(now, "\n")+"\n"), 0o644); err != nil { //nolint:gosec // the file is committed
			t.Fatal(err)
		}
		return
	}
	for _, line := range Lines(t, file) {
		if _, ok := slices.BinarySearch(now, line); !ok {
			t.Errorf("this line of the release is missing or has changed: %s", line)
		}
	}
	if t.Failed() {
		t.Logf("Users depend on these lines of %s/%s. Restore them. If users gain by the break, remove the lines, and add an upgrade step to CHANGELOG.md.", data, file)
	}
}

// Lines returns the lines of a released file, none if the file does not exist.
func Lines(t *testing.T, file string) []string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(Dir(t), file)) //nolint:gosec // a file of this repository
	if os.IsNotExist(err) && os.Getenv(recordVar) != "" {
		return nil
	}
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSuffix(string(text), "\n"), "\n")
}

// Dir returns the directory with the data of releases. It skips t in a downloaded module, which does
// not contain the system tests.
func Dir(t *testing.T) string {
	t.Helper()
	has := func(dir, name string) bool {
		_, err := os.Stat(filepath.Join(dir, name))
		return err == nil
	}
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for ; !has(dir, "internal/testkit/released"); dir = filepath.Dir(dir) {
		if dir == filepath.Dir(dir) {
			t.Fatal("the product's module is in no directory above this test")
		}
	}
	if !has(dir, systest) {
		t.Skipf("%s is missing: run this test in a clone of the repository", systest)
	}
	return filepath.Join(dir, data)
}

// Each runs a parallel subtest for each release that has a file or directory with this name, and
// passes its path. Each fails t if no release has one.
func Each(t *testing.T, name string, test func(t *testing.T, path string)) {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(Dir(t), "v*", name))
	if err != nil || len(paths) == 0 {
		t.Fatalf("no release in %s has %s: %v", data, name, err)
	}
	for _, path := range paths {
		release := filepath.Base(strings.TrimSuffix(path, string(filepath.Separator)+name))
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			test(t, path)
		})
	}
}

// Messages runs a subtest for each release. It passes events, and the messages that the release
// wrote for them to a broker, "kafka" or "sqs".
func Messages[T any](t *testing.T, broker string, test func(t *testing.T, events []*event.Envelope, wire []T)) {
	t.Helper()
	Each(t, "messages.json", func(t *testing.T, path string) {
		t.Helper()
		text, err := os.ReadFile(path) //nolint:gosec // a file of this repository
		if err != nil {
			t.Fatal(err)
		}
		var parts map[string]json.RawMessage
		var events []*event.Envelope
		var wire []T
		err = errors.Join(json.Unmarshal(text, &parts),
			json.Unmarshal(parts["events"], &events), json.Unmarshal(parts[broker], &wire)) //nolint:musttag // the names of the fields will do
		if err != nil {
			t.Fatal(err)
		}
		test(t, events, wire)
	})
}

// Receive fails t unless messages contains exactly these events, with all their attributes. Events
// of different keys may come in any order.
func Receive(t *testing.T, events []*event.Envelope, messages <-chan *message.Message) {
	t.Helper()
	missing := slices.Clone(events)
	for len(missing) > 0 {
		var msg *message.Message
		select {
		case msg = <-messages:
		case <-time.After(time.Minute):
		}
		if msg == nil {
			t.Fatalf("%d events did not come, first %+v", len(missing), missing[0])
		}
		got, err := event.FromMessage(msg)
		if err != nil {
			t.Fatal(err)
		}
		i := slices.IndexFunc(missing, func(e *event.Envelope) bool { return e.ID == got.ID })
		if i < 0 {
			t.Fatalf("%s came too often", got.ID)
		}
		same(t, missing[i], got)
		missing = slices.Delete(missing, i, i+1)
		msg.Ack()
	}
}

func same(t *testing.T, want, got *event.Envelope) {
	t.Helper()
	for name, value := range want.Metadata {
		if got.Metadata[name] != value {
			t.Errorf("%s: %s is %q, want %q", want.ID, name, got.Metadata[name], value)
		}
	}
	if !bytes.Equal(got.Data, want.Data) {
		t.Errorf("%s: payload %q, want %q", want.ID, got.Data, want.Data)
	}
	a, b := *want, *got
	a.Metadata, b.Metadata, a.Data, b.Data = nil, nil, nil, nil
	if !reflect.DeepEqual(a, b) {
		t.Errorf("event\n%+v, want\n%+v", b, a)
	}
}
