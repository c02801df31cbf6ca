// Package metadata reads and writes the metadata of stored messages.
package metadata

import (
	"encoding/json"
	"strings"
	"unicode/utf8"
)

// Decode returns the metadata in text, a JSON object whose values are strings. The result is never
// nil, and its strings may share the memory of text.
//
// Most metadata has no escaped characters. Decode reads it without encoding/json, which takes
// several times as long.
func Decode(text string) (map[string]string, error) {
	if md, ok := decodePlain(text); ok {
		return md, nil
	}
	md := make(map[string]string)
	err := json.Unmarshal([]byte(text), &md)
	if md == nil { // the JSON was null
		md = make(map[string]string)
	}
	return md, err
}

// decodePlain returns false if text has escaped characters or spaces between its parts, or is not
// an object of strings.
func decodePlain(text string) (map[string]string, bool) {
	if !strings.HasPrefix(text, `{"`) || !utf8.ValidString(text) {
		return nil, false
	}
	md := make(map[string]string, strings.Count(text, `":"`))
	rest := text[1:]
	for {
		key, afterKey, ok := cutString(rest)
		if !ok || afterKey[0] != ':' {
			return nil, false
		}
		value, afterValue, ok := cutString(afterKey[1:])
		if !ok {
			return nil, false
		}
		md[key] = value
		if afterValue == "}" {
			return md, true
		}
		if afterValue[0] != ',' {
			return nil, false
		}
		rest = afterValue[1:]
	}
}

// cutString returns the JSON string at the start of text, and what follows it. It returns false if
// nothing follows, or if the string has escaped or invalid characters.
func cutString(text string) (value, after string, ok bool) {
	if text == "" || text[0] != '"' {
		return "", "", false
	}
	for i := 1; i < len(text)-1; i++ {
		switch c := text[i]; {
		case c == '"':
			return text[1:i], text[i+1:], true
		case c == '\\' || c < ' ':
			return "", "", false
		}
	}
	return "", "", false
}

// WatermillCorrelation is the header of Watermill's middleware CorrelationID.
const WatermillCorrelation = "correlation_id"

// CQRSName is the header in which the marshalers of Watermill's package cqrs name an event.
const CQRSName = "name"

// Pairs is the form of metadata that JSON cannot hold as an object, because it is not UTF-8. JSON writes
// each name and value in base64, so every byte is kept.
type Pairs [][2][]byte

// PairsOf returns the pairs of md, in any order.
func PairsOf(md map[string]string) Pairs {
	pairs := make(Pairs, 0, len(md))
	for name, value := range md {
		pairs = append(pairs, [2][]byte{[]byte(name), []byte(value)})
	}
	return pairs
}

// Map returns the metadata. It is never nil.
func (pairs Pairs) Map() map[string]string {
	md := make(map[string]string, len(pairs))
	for _, p := range pairs {
		md[string(p[0])] = string(p[1])
	}
	return md
}
