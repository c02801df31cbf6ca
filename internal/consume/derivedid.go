package consume

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/seambus/seambus/internal/events/metadata"
)

// If an event has the ID of another event, the inbox stores it under a derived ID. That is the ID with a
// suffix, which consists of digits so that the derived IDs of one ID are a range in every collation.
const (
	derivedMark   = "#key"
	derivedDigits = 20
)

func derivedPrefix(id string) string {
	const room = metadata.MaxIDBytes - len(derivedMark) - derivedDigits
	return strings.ToValidUTF8(id[:min(len(id), room)], "") + derivedMark
}

// DerivedID returns the ID under which the inbox stores an event whose own ID belongs to another event.
// Stored rows depend on it, so it must not change.
func DerivedID(id, key string, checksum int64) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %d", id, key, checksum))
	return fmt.Sprintf("%s%0*d", derivedPrefix(id), derivedDigits, binary.BigEndian.Uint64(sum[:]))
}

// DerivedIDs returns the lowest and the highest ID that may be derived from id.
func DerivedIDs(id string) (first, last string) {
	prefix := derivedPrefix(id)
	return prefix + strings.Repeat("0", derivedDigits), prefix + strings.Repeat("9", derivedDigits)
}

// OriginalID returns the ID from which id is derived, or else id. A very long ID is truncated.
func OriginalID(id string) string {
	rest := strings.TrimRight(id, "0123456789")
	if original, found := strings.CutSuffix(rest, derivedMark); found && len(id)-len(rest) == derivedDigits {
		return original
	}
	return id
}

// IsDerivedID reports whether derived is derived from id.
func IsDerivedID(derived, id string) bool {
	original := OriginalID(derived)
	return original != derived && original+derivedMark == derivedPrefix(id)
}

// InboxID returns the ID under which the inbox handles the event of this delivery, whose envelope has id.
// It differs from id only in the replay of an event with a [DerivedID]. s may be nil.
func (s *State) InboxID(id string) string {
	if s != nil && IsDerivedID(s.Parked.ID, id) {
		return s.Parked.ID
	}
	return id
}
