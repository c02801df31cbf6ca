package mysqlpipe

import (
	"bytes"
	"database/sql/driver"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

func largeEntry(n int) entry {
	return entry{
		callback: n, query: "INSERT", args: []driver.NamedValue{{Ordinal: 1}, {Ordinal: 2, Value: []byte{}}, {Ordinal: 3, Value: ""}},
		data: []driver.Value{int64(-n), bytes.Repeat([]byte{byte(n)}, spillBytes/3)},
	}
}

func TestBufferKeepsItsEntriesInBoundedMemory(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	var b buffer
	var offsets []int64
	for n := range 20 {
		if n == 10 { // a rollback into the file
			b.truncate(offsets[4])
		}
		offsets = append(offsets, b.size())
		if err := b.add(largeEntry(n)); err != nil || cap(b.tail) > 2*spillBytes {
			t.Fatalf("%d bytes are in memory: %v", cap(b.tail), err)
		}
	}
	var at int64
	for _, n := range []int{0, 1, 2, 3, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19} {
		e, next, err := b.read(at)
		if err != nil || !reflect.DeepEqual(e, largeEntry(n)) {
			t.Fatalf("got entry %d and %v, want entry %d unchanged", e.callback, err, n)
		}
		at = next
	}
	b.close()
	if left, _ := os.ReadDir(dir); at != b.size() || len(left) > 0 {
		t.Errorf("%d bytes and %d files are left", b.size()-at, len(left))
	}
}

func TestBufferWithoutATemporaryDirectoryNamesItsLimit(t *testing.T) {
	t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "missing"))
	var b buffer
	var err error
	for err == nil && b.size() <= maxMemoryBytes {
		err = b.add(largeEntry(1))
	}
	if text := fmt.Sprint(err); !strings.Contains(text, "limit of 64 MiB") || !strings.Contains(text, "TMPDIR") || b.size() < maxMemoryBytes-spillBytes {
		t.Errorf("after %d bytes: %v", b.size(), err)
	}
}
