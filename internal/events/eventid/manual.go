package eventid

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/google/uuid"
)

// NewManual returns the ID for an event that an operator publishes without an outbox. It is a UUIDv7
// that ends with a checksum, by which package verify knows that no outbox has lost the event. The
// mark must be in the ID, because an inbox keeps no headers.
func NewManual() string {
	id := uuid.Must(uuid.NewV7())
	binary.BigEndian.PutUint32(id[12:], crc32.ChecksumIEEE(id[:12]))
	return id.String()
}

// IsManual reports whether id is from [NewManual].
func IsManual(id string) bool {
	parsed, err := uuid.Parse(id)
	return err == nil && parsed.Version() == 7 && binary.BigEndian.Uint32(parsed[12:]) == crc32.ChecksumIEEE(parsed[:12])
}
