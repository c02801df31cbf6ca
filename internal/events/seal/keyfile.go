package seal

import (
	"encoding/base64"
	"encoding/hex"
	"errors"
	"strings"
	"unicode/utf8"

	"github.com/seambus/seambus/internal/safetext/input"
)

var errNotAKey = errors.New("want 32 random bytes, as base64, hex or raw: create a key with openssl rand -base64 32")

// ParseKey returns the key in the content of a file. Its error never quotes the content.
func ParseKey(content []byte) ([]byte, error) {
	// A text of 32 bytes is a password or half a key. Fewer than one in ten million random keys are text.
	if len(content) == KeyBytes && !utf8.Valid(content) {
		return content, nil
	}
	text := strings.Join(strings.Fields(Text(content)), "") // xxd and od break lines
	if key, err := hex.DecodeString(strings.TrimPrefix(text, "0x")); err == nil {
		return whole(key)
	}
	for _, encoding := range []*base64.Encoding{base64.RawStdEncoding, base64.RawURLEncoding} {
		if key, err := encoding.DecodeString(strings.TrimRight(text, "=")); err == nil {
			return whole(key)
		}
	}
	return nil, errNotAKey
}

func whole(key []byte) ([]byte, error) {
	if len(key) != KeyBytes {
		return nil, errNotAKey
	}
	return key, nil
}

// Text returns the text of a file without the white space and quotes that editors and shells add.
func Text(content []byte) string {
	return strings.Trim(strings.TrimSpace(string(input.Text(content))), `"'`)
}
