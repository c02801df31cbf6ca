package eventid

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/google/uuid"
)

// NewDirect returns the ID for an event that never passes through an outbox: an rpc request, or an
// event from `seambus publish`. It is a UUIDv7 that ends with a checksum, by which package verify
// knows that no outbox has lost the event. The mark must be in the ID, because an inbox keeps no
// headers.
func NewDirect() string {
	id := uuid.Must(uuid.NewV7())
	binary.BigEndian.PutUint32(id[12:], crc32.ChecksumIEEE(id[:12]))
	return id.String()
}

// IsDirect reports whether id is from [NewDirect].
func IsDirect(id string) bool {
	parsed, err := uuid.Parse(id)
	return err == nil && parsed.Version() == 7 && binary.BigEndian.Uint32(parsed[12:]) == crc32.ChecksumIEEE(parsed[:12])
}
