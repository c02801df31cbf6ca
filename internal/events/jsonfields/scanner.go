package jsonfields

import (
	"bytes"
	"encoding/json"
	"strings"
)

// scanner reads the structure of JSON without allocating, which a json.Decoder cannot do. It does
// not validate: for invalid JSON it only guarantees to reach the end.
type scanner struct {
	data []byte
	pos  int
}

// peek moves to the next token and returns its first byte, or zero at the end. Commas and colons
// count as white space.
func (s *scanner) peek() byte {
	for ; s.pos < len(s.data); s.pos++ {
		switch c := s.data[s.pos]; c {
		case ' ', '\t', '\r', '\n', ',', ':', 0:
		default:
			return c
		}
	}
	return 0
}

// enter consumes the bracket that opens an object or array.
func (s *scanner) enter() { s.pos++ }

// more reports whether the current object or array continues. If not, it consumes the closing bracket.
func (s *scanner) more() bool {
	c := s.peek()
	if c == '}' || c == ']' {
		s.pos++
		return false
	}
	return c != 0
}

// name consumes the name of a member, and returns it without quotes and escape sequences.
func (s *scanner) name() []byte {
	start := s.pos
	s.skip()
	quoted := s.data[start:s.pos]
	if bytes.IndexByte(quoted, '\\') < 0 {
		return bytes.Trim(quoted, `"`)
	}
	var name string
	_ = json.Unmarshal(quoted, &name) // an invalid name matches no field
	return []byte(name)
}

// skip consumes one value.
func (s *scanner) skip() {
	for depth := 0; ; {
		c := s.peek()
		if c == 0 {
			return
		}
		s.pos++
		switch c {
		case '{', '[':
			depth++
		case '}', ']':
			depth--
		case '"':
			s.skipString()
		default: // a number or a literal
			for s.pos < len(s.data) && strings.IndexByte(",]} \t\r\n", s.data[s.pos]) < 0 {
				s.pos++
			}
		}
		if depth <= 0 {
			return
		}
	}
}

func (s *scanner) skipString() {
	for escaped := false; s.pos < len(s.data); {
		c := s.data[s.pos]
		if s.pos++; c == '"' && !escaped {
			return
		}
		escaped = c == '\\' && !escaped
	}
}
