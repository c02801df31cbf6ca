package publish

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/seambus/seambus/internal/safetext/input"
)

const (
	// maxBytes limits the input, and with it the size of the temporary file.
	maxBytes = 1 << 30
	// maxEventBytes limits one event, which must fit into memory.
	maxEventBytes = 64 << 20
	// maxProblems is how many invalid lines an error lists.
	maxProblems = 10
	// idsPerPass is how many IDs the search for duplicates keeps in memory, in about 13 MiB.
	idsPerPass = 400_000
)

const formats = "write one JSON object on each line, or a JSON array of objects"

// Read validates the events in r, which contains a sequence of JSON objects or arrays of objects.
// Its error lists the invalid lines. The caller must close the result.
func Read(r io.Reader, form *Form) (*Events, error) {
	events := &Events{form: form}
	var bad problems
	err := eachValue(input.NewReader(r, maxBytes), func(line int, value []byte) error {
		e, err := form.event(value)
		if bad.add(line, err); err != nil {
			return nil //nolint:nilerr // bad collects the errors of all lines
		}
		e.line = line
		return events.spool.add(e)
	})
	if err == nil && form.ID != "" {
		err = events.findDuplicateIDs(idsPerPass, &bad)
	}
	if err == nil && events.Len()+bad.count == 0 {
		err = errors.New("the input contains no events: " + formats)
	}
	if err := errors.Join(bad.err(), err); err != nil {
		return nil, errors.Join(err, events.Close())
	}
	return events, nil
}

// findDuplicateIDs bounds its memory by reading the events once for each perPass of them. Each pass
// looks at a different share of the IDs.
func (e *Events) findDuplicateIDs(perPass int, bad *problems) error {
	seeds, passes := [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}, uint64(e.Len()/perPass+1)
	lines := make(map[[2]uint64]int)
	for pass := range passes {
		clear(lines)
		err := e.spool.each(e.form, func(one raw) error {
			hash := [2]uint64{maphash.String(seeds[0], one.id), maphash.String(seeds[1], one.id)}
			if first, seen := lines[hash]; seen {
				bad.add(one.line, fmt.Errorf("ID %.80q is already used on line %d, so consumers would drop this event: give each event a unique ID", one.id, first))
			} else if hash[0]%passes == pass {
				lines[hash] = one.line
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// eachValue calls fn for each JSON value in r, and for each element of an array. It stops at a
// syntax error, because it cannot tell where the next value begins.
func eachValue(r io.Reader, fn func(line int, value []byte) error) error {
	in := &window{r: r, line: 1}
	dec := json.NewDecoder(in)
	var value json.RawMessage
	for inList := false; ; {
		more := dec.More()
		in.discardTo(dec.InputOffset())
		begin := in.skipSeparators()
		line := in.line + bytes.Count(in.buf[:begin], []byte("\n"))
		var err error
		switch atEnd := begin == len(in.buf); {
		case atEnd && !inList:
			return in.readError(line)
		case atEnd:
			err = errors.New("the array has no closing ]")
		case inList && !more, !inList && in.buf[begin] == '[':
			_, err = dec.Token()
			inList = !inList
		default:
			if err = dec.Decode(&value); err == nil {
				if err := fn(line, value); err != nil {
					return err
				}
			}
		}
		if err != nil {
			if err := in.readError(line); err != nil {
				return err
			}
			return explain(err, line, in.rest(begin))
		}
	}
}

// window feeds a decoder, and keeps the current value so that errors can name its line.
type window struct {
	r      io.Reader
	err    error // of r
	buf    []byte
	offset int64 // of buf in the input
	line   int   // of the start of buf
	fed    int   // bytes of buf that the decoder has read
}

func (w *window) Read(p []byte) (int, error) {
	for w.fed == len(w.buf) {
		if w.err != nil {
			return 0, w.err
		}
		w.fill()
	}
	n := copy(p, w.buf[w.fed:])
	w.fed += n
	return n, nil
}

var errEventTooLarge = fmt.Errorf("the event is larger than %d MiB: %s", maxEventBytes>>20, formats)

func (w *window) fill() {
	const chunk = 64 << 10
	if len(w.buf) > maxEventBytes {
		w.err = errEventTooLarge
		return
	}
	w.buf = slices.Grow(w.buf, chunk)
	n, err := w.r.Read(w.buf[len(w.buf) : len(w.buf)+chunk])
	w.buf, w.err = w.buf[:len(w.buf)+n], err
}

func (w *window) discardTo(offset int64) {
	n := int(offset - w.offset)
	w.line += bytes.Count(w.buf[:n], []byte("\n"))
	w.buf, w.offset, w.fed = w.buf[n:], offset, w.fed-n
}

// skipSeparators returns the index of the next value in buf, or the length of buf if there is none.
func (w *window) skipSeparators() (i int) {
	for {
		if i = len(w.buf) - len(bytes.TrimLeft(w.buf[i:], ", \t\r\n")); i < len(w.buf) || w.err != nil {
			return i
		}
		w.fill()
	}
}

// rest returns the input from an index to a little beyond the decoder's position.
func (w *window) rest(begin int) []byte {
	if w.err == nil {
		w.fill()
	}
	if w.err != nil {
		return w.buf[begin:]
	}
	return bytes.TrimRightFunc(w.buf[begin:], func(r rune) bool { return r == utf8.RuneError }) // a read may split a character
}

func (w *window) readError(line int) error {
	if w.err == nil || errors.Is(w.err, io.EOF) {
		return nil
	}
	return fmt.Errorf("line %d: %w", line, w.err)
}

// explain names the line in which an invalid value begins, or a later one with a character that was pasted.
func explain(err error, line int, rest []byte) error {
	// A new decoder tells how far the value is valid.
	if syntax, ok := errors.AsType[*json.SyntaxError](json.NewDecoder(bytes.NewReader(rest)).Decode(new(json.RawMessage))); ok {
		valid := min(max(int(syntax.Offset)-1, 0), len(rest))
		lastLine, _, _ := bytes.Cut(rest[valid:], []byte("\n"))
		if causes := input.Pasted(rest[:valid+len(lastLine)]); len(causes) > 0 {
			return fmt.Errorf("line %d %s: %s", line+causes[0].Line-1, causes[0].Text, causes[0].Remedy)
		}
		if further := bytes.Count(rest[:valid], []byte("\n")); further > 0 {
			err = fmt.Errorf("%w, in line %d", err, line+further)
		}
	}
	return fmt.Errorf("line %d: the event is not valid JSON (%w): %s", line, err, formats)
}

// payloadOf returns a value without white space, as the codec of a topic writes it.
func payloadOf(value []byte) ([]byte, error) {
	switch {
	case !utf8.Valid(value):
		return nil, errors.New("the event is not valid UTF-8: save the file as UTF-8")
	case value[0] != '{':
		return nil, fmt.Errorf("%.40q is not a JSON object: %s", value, formats)
	}
	var short bytes.Buffer
	err := json.Compact(&short, value)
	return short.Bytes(), err
}

// problems collects the errors of the first bad lines.
type problems struct {
	texts []string
	count int
}

func (p *problems) add(line int, err error) {
	if err == nil {
		return
	}
	if p.count++; p.count <= maxProblems {
		p.texts = append(p.texts, fmt.Sprintf("line %d: %v", line, err))
	}
}

func (p *problems) err() error {
	switch text := strings.Join(p.texts, "\n"); {
	case p.count == 0:
		return nil
	case p.count > maxProblems:
		return fmt.Errorf("%s\nand %d more", text, p.count-maxProblems)
	default:
		return errors.New(text)
	}
}
