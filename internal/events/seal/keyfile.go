package seal

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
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

// Text returns the content of a file without what editors and shells add: a byte-order mark, white
// space and quotes. It also reads UTF-16, which Windows PowerShell writes.
func Text(content []byte) string {
	text := string(content)
	switch {
	case bytes.HasPrefix(content, []byte{0xff, 0xfe}):
		text = fromUTF16(content, binary.LittleEndian)
	case bytes.HasPrefix(content, []byte{0xfe, 0xff}):
		text = fromUTF16(content, binary.BigEndian)
	}
	return strings.Trim(strings.TrimSpace(strings.TrimPrefix(text, "\ufeff")), `"'`)
}

func fromUTF16(content []byte, order binary.ByteOrder) string {
	units := make([]uint16, len(content)/2)
	for i := range units {
		units[i] = order.Uint16(content[2*i:])
	}
	return string(utf16.Decode(units))
}
