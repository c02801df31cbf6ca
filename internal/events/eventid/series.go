package eventid

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"strings"

	"github.com/google/uuid"
)

// After a restore, a newer release must find the ids that an older one has given. A change of how the
// values in this file are computed needs an upgrade step: a backup after the rollout.

// Digest returns the part of an id that comes from the event itself. It has no secret, because topic,
// type and key are readable also on an encrypted topic.
func Digest(topic, eventType, key string) []byte {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", topic, eventType, key))
	return sum[:]
}

// Series gives ids to the events of one saga instance or one call of a handler. An id comes from the
// seed, the event's [Digest], and how often the series has had that digest. So no two events share an
// id, and the order of events with different digests does not matter.
type Series struct {
	Seed   string
	Counts map[string]int
}

// Seed returns the seed of a series. owner and name say who records the events.
func Seed(owner, name, cause string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", owner, name, cause))
	return base64.RawURLEncoding.EncodeToString(sum[:15])
}

// Cause identifies a handled event. It does not have the time, which changes if the producer records the
// same event again. The payload may change then too, so it does not count if the id is [Uncounted].
// Another event with such an id and the same key gets a [Reuse] from the repair that finds it.
//
// For other ids the payload counts. A restored producer gives them to other events, and no repair finds
// that if the group has lost the id too. Pass the ciphertext of an encrypted event. Otherwise a reader
// of an id could test guesses about it.
func Cause(topic, source, id, eventType, key string, payload []byte) string {
	if Uncounted(id) {
		payload = nil
	}
	return fmt.Sprintf("%q %q %q %q %q %x", topic, source, id, eventType, key, sha256.Sum256(payload))
}

const reusePrefix = "reused/"

// Reuse returns the generation of an event whose id and key the group has applied for another event.
// It gives the event's follow-up events their own ids, and a second repair computes the same value.
// Pass the ciphertext of an encrypted event. Otherwise a reader could test guesses about it.
func Reuse(payload []byte) string {
	sum := sha256.Sum256(payload)
	return reusePrefix + base64.RawURLEncoding.EncodeToString(sum[:15])
}

// IsReuse reports whether a generation is from [Reuse].
func IsReuse(generation string) bool { return strings.HasPrefix(generation, reusePrefix) }

// Uncounted reports whether an id is a random or a derived UUID: one of version 4, 7 or 8.
// A restored producer may reuse any other ID for another event, so the IDs of follow-up events then
// also depend on the handled event's payload. An encrypted payload differs each time it is recorded.
func Uncounted(id string) bool {
	parsed, err := uuid.Parse(id)
	version := parsed.Version()
	return err == nil && parsed.Variant() == uuid.RFC4122 && (version == 4 || version == 7 || version == 8)
}

// Next returns the id for an event with this digest.
func (s *Series) Next(digest []byte) uuid.UUID {
	if s.Counts == nil {
		s.Counts = make(map[string]int)
	}
	counter := counterOf(digest)
	s.Counts[counter]++
	return Hash(fmt.Appendf(nil, "%s %x %d", s.Seed, digest, s.Counts[counter]))
}

// Has reports whether the series counts this digest already.
func (s *Series) Has(digest []byte) bool { return s.Counts[counterOf(digest)] > 0 }

// counterOf is short, because a saga stores it. Digests that share a count still get different ids.
func counterOf(digest []byte) string { return base64.RawURLEncoding.EncodeToString(digest[:6]) }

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
