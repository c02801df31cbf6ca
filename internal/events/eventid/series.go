package eventid

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"

	"github.com/google/uuid"
)

// Do not change how the values in this file are computed. After a restore, a newer release must find
// the ids that an older one has given.

// Series gives ids to the events of one saga instance or one call of a handler. An id comes from the
// seed, the event's content, and how often the series has had that content. So equal events get
// different ids, and the order of different events does not matter.
type Series struct {
	Seed   string
	Counts map[string]int
}

// Seed returns the seed of a series. owner and name say who records the events.
func Seed(owner, name, cause string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", owner, name, cause))
	return base64.RawURLEncoding.EncodeToString(sum[:15])
}

// Cause identifies a handled event. It has the payload, because a restored producer may give an id to
// another event. It does not have the time, which changes if the producer records the same event again.
// Pass the ciphertext of an encrypted event. Otherwise a reader of an id could test guesses about it.
func Cause(topic, source, id, eventType string, payload []byte) string {
	return fmt.Sprintf("%q %q %q %q %x", topic, source, id, eventType, sha256.Sum256(payload))
}

// Next returns the id for an event with this digest.
func (s *Series) Next(digest []byte) uuid.UUID {
	if s.Counts == nil {
		s.Counts = make(map[string]int)
	}
	content := contentOf(digest)
	s.Counts[content]++
	return Hash(fmt.Appendf(nil, "%s %x %d", s.Seed, digest, s.Counts[content]))
}

// Has reports whether the series counts this digest already.
func (s *Series) Has(digest []byte) bool { return s.Counts[contentOf(digest)] > 0 }

// contentOf is short, because a saga stores it. Contents that share a count still get different ids.
func contentOf(digest []byte) string { return base64.RawURLEncoding.EncodeToString(digest[:6]) }

// Hash returns a UUID of version 8 that depends only on text.
func Hash(text []byte) uuid.UUID {
	sum := sha256.Sum256(text)
	id := uuid.UUID(sum[:16])
	id[6] = id[6]&0x0f | 0x80
	id[8] = id[8]&0x3f | 0x80
	return id
}

// inherited are the bytes 6 and 7 of an id that has the time of its cause: version 7, and the largest
// fraction of a millisecond. The clock of a generated id does not reach that value.
var inherited = [2]byte{0x7f, 0xff}

// WithTimeOf returns id with the time in the id of its cause, if that is a UUID of version 7. So package
// verify knows that the event is not older, and indexes keep recent ids together.
func WithTimeOf(cause string, id uuid.UUID) uuid.UUID {
	if from, err := uuid.Parse(cause); err == nil && from.Version() == 7 {
		copy(id[:6], from[:6])
		copy(id[6:8], inherited[:])
	}
	return id
}

// HasTimeOfCause reports whether id has its time from [WithTimeOf]. Its event may be much younger.
func HasTimeOfCause(id uuid.UUID) bool { return [2]byte(id[6:8]) == inherited }
