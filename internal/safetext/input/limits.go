// Package input turns files into text, and checks texts before they are parsed: their size, their
// nesting, and characters that come from pasting.
package input

import (
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ErrTooLarge means that an input has more bytes than its limit.
var ErrTooLarge = errors.New("too large")

// Text returns the content of a file as UTF-8, without a byte-order mark. It decodes UTF-16 that has
// such a mark, as Windows PowerShell writes it. All other bytes stay, so that [Pasted] finds their line.
func Text(content []byte) []byte {
	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), content) // the decoder replaces what is invalid
	return text
}

// ReadFile is [Read] for a file. The file may be a pipe.
func ReadFile(path string, limit int) ([]byte, error) {
	f, err := os.Open(path) //nolint:gosec // the caller names the file
	if err != nil {
		return nil, err
	}
	defer f.Close() //nolint:errcheck // it was only read
	data, err := Read(f, limit)
	if errors.Is(err, ErrTooLarge) {
		err = fmt.Errorf("%s: %w", path, err)
	}
	return data, err
}

// Read reads r to its end, and returns the [Text]. After more than limit bytes it stops, and returns
// these bytes and [ErrTooLarge].
func Read(r io.Reader, limit int) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, int64(limit)+1))
	if len(data) > limit {
		return data, tooLarge(limit)
	}
	return Text(data), err
}

func tooLarge(limit int) error {
	return fmt.Errorf("%w: at most %g MiB is read; check that this is the right file", ErrTooLarge, float64(limit)/(1<<20))
}

// NewReader is the streaming form of [Read].
func NewReader(r io.Reader, limit int) io.Reader {
	return transform.NewReader(&limitedReader{r: r, limit: limit}, unicode.BOMOverride(transform.Nop))
}

type limitedReader struct {
	r           io.Reader
	limit, read int
}

func (l *limitedReader) Read(p []byte) (int, error) {
	n, err := l.r.Read(p)
	if l.read += n; l.read > l.limit {
		return 0, tooLarge(l.limit)
	}
	return n, err
}

// Extent describes how much work a JSON text causes.
type Extent struct {
	// Depth is the deepest nesting of arrays and objects.
	Depth int
	// Values counts the elements of arrays and objects. An empty one counts as one element.
	Values int
	// Indentation is at least the number of bytes that indenting with two spaces adds.
	Indentation int64
	// Weight counts each byte, except white space, once for each array or object around it.
	Weight int64
}

// Measure returns the extent of a JSON text in one pass, without allocation. It does not validate.
func Measure(text []byte) (e Extent) {
	depth, quoted, escaped := 0, false, false
	for _, c := range text {
		switch {
		case escaped:
			escaped = false
		case quoted:
			escaped, quoted = c == '\\', c != '"'
		case c <= ' ':
			continue
		case c == '"':
			quoted = true
		case c == ':':
			e.Indentation++
		case c == '[', c == '{':
			depth++
			fallthrough
		case c == ',':
			e.Depth, e.Values = max(e.Depth, depth), e.Values+1
			e.Indentation += int64(1 + 2*depth)
		case c == ']', c == '}':
			depth = max(0, depth-1)
			e.Indentation += int64(1 + 2*depth)
		}
		e.Weight += int64(depth)
	}
	return e
}
