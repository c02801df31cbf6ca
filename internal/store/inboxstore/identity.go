package inboxstore

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"github.com/seambus/seambus/internal/consume"
)

// Parked events are unique by group, source and id. If two events would collide, the second one is
// stored under a marked source or a second id. This file has both rules.

const (
	// sourceBytes is the size of the column source.
	sourceBytes = 1024
	// sourceMark begins the digest that sourceFor adds.
	sourceMark = "\x01"
	// maxWholeSource is less than what sourceFor keeps of a source that it shortens.
	maxWholeSource = 1000
)

// sourceFor returns source with a digest of topic. An event is parked under this source if another
// topic's event with the same source and id is already parked. If the result would be too long for
// the column, sourceFor shortens source and includes the whole source in the digest.
func sourceFor(source, topic string) string {
	digest := func(text string) string {
		sum := sha256.Sum256([]byte(text))
		return sourceMark + hex.EncodeToString(sum[:8])
	}
	mark := digest(topic)
	if room := sourceBytes - len(mark); len(source) > room {
		return strings.ToValidUTF8(source[:room], "") + digest(topic+"\x00"+source)
	}
	return source + mark
}

// sameSource reports whether stored may be source, or what [sourceFor] has made of it. The letter of
// an unreadable message has no source, so it may be from any.
func sameSource(stored, source string) bool {
	plain, _, marked := strings.Cut(stored, sourceMark)
	mayBeShortened := marked && len(plain) > maxWholeSource
	return plain == source || plain == "" || mayBeShortened && strings.HasPrefix(source, plain)
}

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
