package publish

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"testing/iotest"
)

func TestValuesAndLinesDoNotDependOnReadBoundaries(t *testing.T) {
	t.Parallel()
	for in, want := range map[string]string{
		"{}\n\n[{\"a\":\n1}\n,\n{}]\n{}": "1:{} 3:{\"a\":\n1} 6:{} 7:{} <nil>",
		"{},\n{}":                        "1:{} line 2: the event is not valid JSON",
		"[{},\n":                         "1:{} line 2: the event is not valid JSON (the array has no closing ])",
		"{}\n{\"a\":":                    "1:{} line 2: the event is not valid JSON",
	} {
		for _, r := range []io.Reader{strings.NewReader(in), iotest.OneByteReader(strings.NewReader(in)), iotest.DataErrReader(strings.NewReader(in))} {
			var got strings.Builder
			err := eachValue(r, func(line int, value []byte) error { fmt.Fprintf(&got, "%d:%s ", line, value); return nil })
			if fmt.Fprint(&got, err); !strings.HasPrefix(got.String(), want) {
				t.Errorf("%q from %T: got %q, want %q", in, r, got.String(), want)
			}
		}
	}
}

func TestInputThatFailsBetweenTwoEventsIsRejected(t *testing.T) {
	t.Parallel()
	broken := errors.New("broken pipe")
	if _, err := Read(io.MultiReader(strings.NewReader("{}\n{}\n"), iotest.ErrReader(broken)), new(Form)); !errors.Is(err, broken) {
		t.Errorf("Read returned %v", err)
	}
}

func TestLargeInputIsKeptOutOfMemory(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	const n = 100
	payload := func(i int) string { return fmt.Sprintf(`{"n":%d,"x":"%s"}`, i, strings.Repeat("x", 100<<10)) }
	var in strings.Builder
	for i := range n {
		in.WriteString(payload(i) + "\n")
	}
	form := &Form{Key: "k{n}", ID: "i{n}", Version: "{n}"}
	events, err := Read(strings.NewReader(in.String()), form)
	if err != nil {
		t.Fatal(err)
	}
	if held := cap(events.spool.tail); held > 3*spoolMemory/2 {
		t.Errorf("%d bytes are in memory", held)
	}
	i := 0
	err = events.spool.each(form, func(e raw) error {
		if e.line != i+1 || e.key != fmt.Sprint("k", i) || e.id != fmt.Sprint("i", i) || e.version != uint64(i) || string(e.payload) != payload(i) {
			t.Errorf("event %d has changed", i)
		}
		i++
		return nil
	})
	err = errors.Join(err, events.Close())
	if left, _ := os.ReadDir(dir); err != nil || i != n || len(left) > 0 {
		t.Errorf("got %d events and %v; the directory contains %v", i, err, left)
	}
}

func TestDuplicateIDsAreFoundInSeveralPasses(t *testing.T) {
	t.Parallel()
	events := new(Events)
	for i := range 100 {
		if err := events.spool.add(raw{line: i + 1, id: fmt.Sprint(i % 93)}); err != nil {
			t.Fatal(err)
		}
	}
	var bad problems
	if err := events.findDuplicateIDs(10, &bad); err != nil || bad.count != 7 || !strings.Contains(fmt.Sprint(bad.err()), `line 94: ID "0" is already used on line 1,`) {
		t.Errorf("got %v and %v", err, bad.err())
	}
}
