package publish

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/seambus/seambus/internal/safetext/input"
)

// maxBytes limits the input. It stays in memory, because all of it is checked before the first event is sent.
const maxBytes = 1 << 30

// maxProblems is how many bad lines an error names.
const maxProblems = 10

const formats = "write one JSON object on each line, or a JSON list of objects"

// Read returns the events in r: JSON objects one after the other, or lists of them. Its error names the bad lines.
func Read(r io.Reader, form *Form) (*Events, error) {
	text, err := input.Read(r, maxBytes)
	if err != nil {
		return nil, err
	}
	events := &Events{form: form}
	var bad problems
	ids := make(map[string]int) // the line of each chosen id
	err = eachValue(text, func(line int, value []byte) {
		e, err := form.event(value)
		if first, taken := ids[e.id]; taken && err == nil {
			err = fmt.Errorf("the id %.80q is also that of line %d, so consumers would drop this event: give each event its own id", e.id, first)
		} else if e.id != "" {
			ids[e.id] = line
		}
		bad.add(line, err)
		e.line = line
		events.all = append(events.all, e)
	})
	if err == nil && len(events.all) == 0 {
		err = errors.New("there is no event: " + formats)
	}
	if err := errors.Join(bad.err(), err); err != nil {
		return nil, err
	}
	return events, nil
}

// eachValue passes each value of text, and each element of a list, to see. It ends at a syntax error, because
// it is unknown where the next value begins.
func eachValue(text []byte, see func(line int, value []byte)) error {
	dec := json.NewDecoder(bytes.NewReader(text))
	line, counted, inList := 1, 0, false
	var value json.RawMessage
	for {
		more := dec.More()
		begin := len(text) - len(bytes.TrimLeft(text[dec.InputOffset():], ", \t\r\n"))
		line, counted = line+bytes.Count(text[counted:begin], []byte("\n")), begin
		var err error
		switch rest := text[begin:]; {
		case len(rest) == 0 && !inList:
			return nil
		case len(rest) == 0:
			err = errors.New("the list has no ]")
		case inList && !more, !inList && rest[0] == '[':
			_, err = dec.Token()
			inList = !inList
		default:
			if err = dec.Decode(&value); err == nil {
				first := line
				line, counted = line+bytes.Count(value, []byte("\n")), int(dec.InputOffset()) // see may overwrite the value
				see(first, text[begin:counted])
			}
		}
		if err != nil {
			return explain(err, line, text[begin:])
		}
	}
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
	return fmt.Errorf("line %d: the event is not JSON (%w): %s", line, err, formats)
}

// payloadOf returns a value without white space, as the codec of a topic writes it. It overwrites value.
func payloadOf(value []byte) ([]byte, error) {
	switch {
	case !utf8.Valid(value):
		return nil, errors.New("the event is not UTF-8: save the file as UTF-8")
	case value[0] != '{':
		return nil, fmt.Errorf("%.40q is not a JSON object: %s", value, formats)
	}
	var short bytes.Buffer
	err := json.Compact(&short, value)
	return value[:copy(value, short.Bytes())], err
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
