package mysqlpipe

import (
	"database/sql/driver"
	"encoding/binary"
	"fmt"
	"os"
)

const (
	// spillBytes is the size from which a transaction's buffer moves to a temporary file.
	spillBytes = 4 << 20
	// maxMemoryBytes limits the buffer if that file cannot be written.
	maxMemoryBytes = 64 << 20
)

// entry is a buffered INSERT.
type entry struct {
	callback int // an index of holds.callbacks
	query    string
	args     []driver.NamedValue
	data     []driver.Value
}

// buffer is a sequence of encoded entries, which are addressed by their offsets. Its beginning may be in a
// temporary file. The zero value is empty.
type buffer struct {
	file     *os.File
	unlinked bool
	spilled  int64 // bytes in file
	tail     []byte
}

func (b *buffer) size() int64 { return b.spilled + int64(len(b.tail)) }

// add copies e into the buffer.
func (b *buffer) add(e entry) error {
	before := len(b.tail)
	tail, err := e.appendTo(b.tail)
	if err != nil {
		return err
	}
	b.tail = tail
	// Each multiple of spillBytes gets one try, so that a read-only file system costs little.
	if before/spillBytes == len(tail)/spillBytes && len(tail) <= maxMemoryBytes {
		return nil
	}
	if err := b.spill(); err != nil && len(tail) > maxMemoryBytes {
		b.tail = tail[:before]
		return fmt.Errorf("the events of this transaction exceed the limit of %d MiB in memory, and cannot be buffered in a temporary file: "+
			"point TMPDIR to a writable directory, or use smaller transactions: %w", maxMemoryBytes>>20, err)
	}
	return nil
}

func (b *buffer) spill() (err error) {
	if b.file == nil {
		if b.file, err = os.CreateTemp("", "seambus-events-*"); err != nil {
			return err
		}
		b.unlinked = os.Remove(b.file.Name()) == nil // so that a crash leaves nothing behind; Windows refuses it
	}
	if _, err := b.file.WriteAt(b.tail, b.spilled); err != nil {
		return err
	}
	b.spilled, b.tail = b.size(), b.tail[:0]
	return nil
}

// truncate removes the entries from an offset on.
func (b *buffer) truncate(offset int64) {
	offset = min(offset, b.size())
	b.spilled = min(b.spilled, offset)
	b.tail = b.tail[:offset-b.spilled]
}

func (b *buffer) close() {
	if b.file != nil {
		_ = b.file.Close() // its content is no longer needed
		if !b.unlinked {
			_ = os.Remove(b.file.Name())
		}
		b.file = nil // reads fail from now on
	}
}

// read returns the entry at an offset, and the next offset. The entry is valid until the buffer changes.
func (b *buffer) read(offset int64) (_ entry, next int64, _ error) {
	head, err := b.bytes(offset, lengthBytes)
	if err != nil {
		return entry{}, 0, err
	}
	length := int64(binary.LittleEndian.Uint64(head))
	body, err := b.bytes(offset+lengthBytes, length)
	if err != nil {
		return entry{}, 0, err
	}
	return decodeEntry(body), offset + lengthBytes + length, nil
}

// bytes relies on each entry being entirely in the file or entirely in memory.
func (b *buffer) bytes(offset, n int64) ([]byte, error) {
	if offset >= b.spilled {
		return b.tail[offset-b.spilled:][:n], nil
	}
	p := make([]byte, n)
	_, err := b.file.ReadAt(p, offset)
	return p, err
}

// An encoded entry is its length, followed by values: callback, query, the number of args, args and data.
// A value is a tag and a varint, which is followed by the content if it is a length.
const lengthBytes = 8

const (
	tagNil = iota
	tagInt
	tagString
	tagBytes
)

func (e entry) appendTo(b []byte) ([]byte, error) {
	values := append(make([]driver.Value, 0, 3+len(e.args)+len(e.data)), int64(e.callback), e.query, int64(len(e.args)))
	for _, arg := range e.args {
		values = append(values, arg.Value)
	}
	start := len(b)
	b = append(b, make([]byte, lengthBytes)...)
	for _, v := range append(values, e.data...) {
		switch v := v.(type) {
		case nil:
			b = append(b, tagNil, 0)
		case int64:
			b = binary.AppendVarint(append(b, tagInt), v)
		case string:
			b = append(binary.AppendVarint(append(b, tagString), int64(len(v))), v...)
		case []byte:
			b = append(binary.AppendVarint(append(b, tagBytes), int64(len(v))), v...)
		default:
			return nil, fmt.Errorf("a wrapper has changed an argument of the INSERT to %T: pass the *sql.Tx inside it", v)
		}
	}
	binary.LittleEndian.PutUint64(b[start:], uint64(len(b)-start-lengthBytes))
	return b, nil
}

func decodeEntry(b []byte) entry {
	next := func() (v driver.Value) {
		tag := b[0]
		n, size := binary.Varint(b[1:])
		switch b = b[1+size:]; tag {
		case tagInt:
			v = n
		case tagString:
			v, b = string(b[:n]), b[n:]
		case tagBytes:
			v, b = b[:n:n], b[n:]
		}
		return v
	}
	e := entry{callback: int(next().(int64)), query: next().(string), args: make([]driver.NamedValue, next().(int64))}
	for i := range e.args {
		e.args[i] = driver.NamedValue{Ordinal: i + 1, Value: next()}
	}
	for len(b) > 0 {
		e.data = append(e.data, next())
	}
	return e
}
