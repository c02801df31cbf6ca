package publish

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
)

// spoolMemory is the size up to which a spool needs no file.
const spoolMemory = 4 << 20

// spool stores validated events until they are sent. Reading the input a second time instead would
// not work for a pipe, and a file could change after its validation.
type spool struct {
	count int
	tail  []byte   // the events that are not in file
	file  *os.File // nil until the events exceed spoolMemory
	size  int64    // of file
}

// A stored event consists of this header, its key, its ID and its payload.
type spoolHeader struct{ Line, Version, Key, ID, Payload uint64 }

func (s *spool) add(e raw) (err error) {
	header := spoolHeader{uint64(e.line), e.version, uint64(len(e.key)), uint64(len(e.id)), uint64(len(e.payload))}
	s.tail, _ = binary.Append(s.tail, binary.LittleEndian, header) // the type has a fixed size
	s.tail = append(append(append(s.tail, e.key...), e.id...), e.payload...)
	if s.count++; len(s.tail) < spoolMemory {
		return nil
	}
	if s.file == nil {
		if s.file, err = os.CreateTemp("", "seambus-publish-"); err != nil {
			return spoolError(err)
		}
		_ = os.Remove(s.file.Name()) // so that a kill leaves no payloads behind; on Windows, close removes it
	}
	n, err := s.file.Write(s.tail)
	s.size, s.tail = s.size+int64(n), s.tail[:0]
	return spoolError(err)
}

// each calls fn for the events in order, until it returns an error.
func (s *spool) each(form *Form, fn func(raw) error) error {
	var stored io.Reader = bytes.NewReader(s.tail)
	if s.file != nil {
		stored = io.MultiReader(io.NewSectionReader(s.file, 0, s.size), stored)
	}
	r := bufio.NewReaderSize(stored, 64<<10)
	for range s.count {
		var h spoolHeader
		if err := binary.Read(r, binary.LittleEndian, &h); err != nil {
			return spoolError(err)
		}
		data := make([]byte, h.Key+h.ID+h.Payload)
		if _, err := io.ReadFull(r, data); err != nil {
			return spoolError(err)
		}
		e := raw{form: form, line: int(h.Line), version: h.Version}
		e.key, e.id, e.payload = string(data[:h.Key]), string(data[h.Key:][:h.ID]), data[h.Key+h.ID:]
		if err := fn(e); err != nil {
			return err
		}
	}
	return nil
}

func (s *spool) close() error {
	if s.file == nil {
		return nil
	}
	err := s.file.Close()
	if removeErr := os.Remove(s.file.Name()); !errors.Is(removeErr, os.ErrNotExist) {
		err = errors.Join(err, removeErr)
	}
	return err
}

func spoolError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("inputs above %d MiB need a temporary file: %w; set TMPDIR to a writable directory with enough space", spoolMemory>>20, err)
}
