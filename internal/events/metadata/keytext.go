package metadata

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"unicode/utf8"
)

// MaxKeyBytes is the longest text that KeyText returns. The databases' key columns have this size.
const MaxKeyBytes = 255

// KeyText returns the text of key. If key is printable and has at most [MaxKeyBytes], it is its own text.
// Otherwise the text is the beginning of key and a digest of all of it, so different keys have
// different texts. KeyText(KeyText(key)) equals KeyText(key).
func KeyText(key string) string {
	if len(key) <= MaxKeyBytes && Printable(key) {
		return key
	}
	sum := sha256.Sum256([]byte(key))
	digest := "#" + hex.EncodeToString(sum[:16])
	readable := key
	if !Printable(key) {
		readable = hex.EncodeToString([]byte(key[:min(len(key), MaxKeyBytes)]))
	}
	return strings.ToValidUTF8(readable[:min(len(readable), MaxKeyBytes-len(digest))], "") + digest
}

// Printable reports whether s is valid UTF-8 without control characters.
func Printable(s string) bool {
	ascii := true
	for i := range len(s) {
		if s[i] < 0x20 || s[i] == 0x7f {
			return false
		}
		ascii = ascii && s[i] < utf8.RuneSelf
	}
	return ascii || utf8.ValidString(s)
}

// Limits that apply on every transport, even if the broker accepts more.
const (
	// MaxIDBytes is the longest event id. It fits an indexed text column of every supported database.
	MaxIDBytes = 255
	// MaxTypeBytes is the longest wire name of an event.
	MaxTypeBytes = 255
)

// SharedKey is the key of a delivery whose message has none, but must keep its place among other such
// messages. It names no aggregate, so it has no versions, and its dead letters hold nothing.
const SharedKey = "(no key)"
