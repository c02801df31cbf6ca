package inboxstore

import (
	"strings"

	"github.com/seambus/seambus/internal/consume"
)

// SecondID returns the id of an unreadable message's letter if a message from another source
// already uses its id.
func SecondID(id, source string) string { return consume.ForeignID(id, []byte(source)) }

// anyDigest is a pattern for LIKE. It matches the digest at the end of a second id.
const anyDigest = "________________"

// IsSecondID reports whether id is the second id of first, for any source.
func IsSecondID(id, first string) bool {
	example := SecondID(first, "")
	return len(id) == len(example) && strings.HasPrefix(id, example[:len(example)-len(anyDigest)])
}
