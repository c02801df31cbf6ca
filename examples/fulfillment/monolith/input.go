package monolith

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/seambus/seambus/examples/fulfillment/contract"
)

// maxLine is the longest line that can be an event.
const maxLine = 1 << 20

// maxKept is how much of a longer line its dead letter keeps.
const maxKept = 8 << 20

// ErrLine is returned for a line that is not an event.
var ErrLine = errors.New("not an order event")

// ErrEmpty is returned for an input without lines.
var ErrEmpty = errors.New("the input is empty, want one JSON object per line")

// Line is one line of an input: an event, or an error.
type Line struct {
	Event contract.OrderStatusChanged
	// ID names the line, as "file:line".
	ID  string
	Raw []byte
	Err error
}

// Input reads order changes, one per line.
type Input struct {
	name     string
	reader   *bufio.Reader
	close    []io.Closer
	line     int
	hasLines bool // a line was not blank
}

// OpenInput opens a .jsonl or .jsonl.gz file, or standard input for "-".
func OpenInput(path string) (*Input, error) {
	if path == "-" {
		return NewInput("stdin", os.Stdin), nil
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("input: %w", err)
	}
	in := NewInput(filepath.Base(path), f)
	in.close = append(in.close, f)
	if strings.HasSuffix(path, ".gz") {
		z, err := gzip.NewReader(f)
		if err != nil {
			return nil, errors.Join(fmt.Errorf("input %s: %w", path, err), f.Close())
		}
		in.reader = bufio.NewReaderSize(z, 1<<16)
		in.close = append(in.close, z)
	}
	return in, nil
}

// NewInput reads changes from r. name appears in the ids of lines: name:1, name:2 and so on.
func NewInput(name string, r io.Reader) *Input {
	return &Input{name: name, reader: bufio.NewReaderSize(r, 1<<16)}
}

// Next returns the next line that is not blank. At the end it returns io.EOF, or [ErrEmpty] if the
// input has no lines.
func (in *Input) Next() (Line, error) {
	for {
		raw, dropped, err := in.readLine()
		if err != nil && !errors.Is(err, io.EOF) {
			return Line{}, fmt.Errorf("input %s:%d: %w", in.name, in.line+1, err)
		}
		if len(raw) == 0 {
			if !in.hasLines {
				return Line{}, fmt.Errorf("input %s: %w", in.name, ErrEmpty)
			}
			return Line{}, io.EOF
		}
		in.line++
		if in.line == 1 && (bytes.HasPrefix(raw, []byte("\xff\xfe")) || bytes.HasPrefix(raw, []byte("\xfe\xff"))) {
			return Line{}, fmt.Errorf("input %s is in UTF-16: save it as UTF-8", in.name)
		}
		raw = bytes.TrimRight(bytes.TrimPrefix(raw, []byte("\ufeff")), "\r\n")
		if dropped == 0 && len(bytes.TrimSpace(raw)) == 0 {
			continue
		}
		in.hasLines = true
		l := Line{ID: fmt.Sprintf("%s:%d", in.name, in.line), Raw: raw}
		l.Event, l.Err = parse(raw, len(raw)+dropped)
		if l.Err != nil {
			l.Err = fmt.Errorf("%w: %w", ErrLine, l.Err)
		}
		return l, nil
	}
}

// readLine returns the next line. Of a line that is too long, it keeps about maxKept bytes.
func (in *Input) readLine() (line []byte, dropped int, err error) {
	for {
		part, err := in.reader.ReadSlice('\n')
		if len(line) < maxKept {
			line = append(line, part...)
		} else {
			dropped += len(bytes.TrimRight(part, "\r\n"))
		}
		if !errors.Is(err, bufio.ErrBufferFull) {
			return line, dropped, err
		}
	}
}

// Close closes the file.
func (in *Input) Close() error {
	var errs []error
	for _, c := range slices.Backward(in.close) {
		errs = append(errs, c.Close())
	}
	return errors.Join(errs...)
}

// parse reads one line and checks that it can be recorded. It does not check the status, because
// the consumer does this.
func parse(raw []byte, size int) (e contract.OrderStatusChanged, err error) {
	if size > maxLine {
		return e, fmt.Errorf("the line has %d bytes, want at most %d", size, maxLine)
	}
	if !utf8.Valid(raw) { // encoding/json would replace the bytes, and two ids could become one
		return e, errors.New("the line is not UTF-8: save the file as UTF-8")
	}
	var fields struct {
		ID         *string `json:"eventId"`
		OrderID    *int64  `json:"orderId"`
		Status     *string `json:"status"`
		Version    *uint64 `json:"version"`
		OccurredAt string  `json:"occurredAt"`
	}
	if err := json.Unmarshal(raw, &fields); err != nil {
		return e, err
	}
	var missing []string
	for _, f := range []struct {
		name   string
		absent bool
	}{
		{"eventId", fields.ID == nil || *fields.ID == ""},
		{"orderId", fields.OrderID == nil},
		{"status", fields.Status == nil},
		{"version", fields.Version == nil},
	} {
		if f.absent {
			missing = append(missing, f.name)
		}
	}
	if missing != nil {
		return e, fmt.Errorf("%s missing", strings.Join(missing, ", "))
	}
	if *fields.Version > math.MaxInt64 {
		return e, fmt.Errorf("version is %d, want at most %d", *fields.Version, math.MaxInt64)
	}
	return contract.OrderStatusChanged{
		ID: *fields.ID, OrderID: *fields.OrderID, Status: *fields.Status, Version: *fields.Version, OccurredAt: fields.OccurredAt,
	}, nil
}
