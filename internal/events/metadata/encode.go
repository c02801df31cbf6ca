package metadata

import (
	"encoding/json"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/seambus/seambus/internal/safetext/errtext"
)

// Encode returns the same text as [json.Marshal]. Most metadata has no character that JSON
// escapes. It then needs one allocation instead of two for each entry.
func Encode(md map[string]string) (string, error) {
	names, size, plain := make([]string, 0, 24), 1, len(md) > 0
	for name, value := range md {
		names, size = append(names, name), size+len(name)+len(value)+len(`,"":""`)
		plain = plain && unescaped(name) && unescaped(value)
	}
	if !plain {
		text, err := json.Marshal(md)
		return string(text), err
	}
	slices.Sort(names)
	var b strings.Builder
	b.Grow(size)
	before := `{"`
	for _, name := range names {
		for _, part := range [...]string{before, name, `":"`, md[name]} {
			b.WriteString(part)
		}
		before = `","`
	}
	b.WriteString(`"}`)
	return b.String(), nil
}

// EncodeASCII is like [Encode], but escapes all characters outside ASCII, so that a column with any
// character set can store the result.
func EncodeASCII(md map[string]string) (string, error) {
	text, err := Encode(md)
	if strings.ContainsFunc(text, func(r rune) bool { return r >= utf8.RuneSelf }) {
		text = errtext.ASCIIJSON([]byte(text))
	}
	return text, err
}

func unescaped(s string) bool {
	for i := range len(s) {
		if c := s[i]; c < ' ' || c > '~' || c == '"' || c == '\\' || c == '<' || c == '>' || c == '&' {
			return false
		}
	}
	return true
}
