package cli

import (
	"encoding/json"
	"slices"
	"unicode"
	"unicode/utf8"

	"github.com/seambus/seambus/internal/safetext/errtext"
)

// readableJSON returns a payload for the output of [printJSON], or nil if it is not JSON. It escapes the
// characters that a terminal would not print.
func readableJSON(payload []byte) (text json.RawMessage) {
	nested := slices.Concat([]byte("[["), payload, []byte("]]")) // as in the output; the encoder limits the depth
	if !utf8.Valid(payload) || !json.Valid(payload) || !json.Valid(nested) {
		return nil
	}
	for _, r := range string(payload) {
		if unicode.IsPrint(r) {
			text = utf8.AppendRune(text, r)
		} else {
			text = append(text, errtext.ASCIIJSON([]byte(string(r)))...)
		}
	}
	return text
}
