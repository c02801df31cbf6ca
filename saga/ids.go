package saga

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/store/sagastore"
)

// The id of a recorded event is derived from three things, which a second run after a restore finds
// again. It does not depend on the step, because answers may then come in another order.
//
//   - The instance's seed. It comes from the start event, so a later instance with the same id has
//     another one.
//   - The event's content.
//   - How often the instance has recorded this content before.

// maxCounted limits the contents that an instance counts. After that it continues with a new seed.
const maxCounted = 100

// newSeed returns a seed for the ids from the step with this cause on. An instance of an earlier release
// has no seed, and such a release also drops it. A cause comes only once, so no id is used again.
//
// A start event with the same id and payload counts as the same start, also after the Retention.
func (in *Instance[S]) newSeed(cause string) *sagastore.Recorded {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", in.row.Saga, in.row.ID, cause))
	return &sagastore.Recorded{Seed: base64.RawURLEncoding.EncodeToString(sum[:15])}
}

// causeOf identifies an event. It has the payload, because a restored producer may give an id to
// another event. It does not have the time, which changes if the producer records the same event again.
func causeOf(topic string, env *event.Envelope) string {
	return fmt.Sprintf("%q %q %q %q %x", topic, env.Source, env.ID, env.Type, sha256.Sum256(env.Data))
}

// nextID returns the id for an event with this digest, in the form of a UUID of version 8.
func (in *Instance[S]) nextID(digest []byte) string {
	content := base64.RawURLEncoding.EncodeToString(digest[:6]) // contents that share a count still get different ids
	switch r := in.row.Recorded; {
	case r == nil:
		in.row.Recorded = in.newSeed(in.cause())
	case len(r.Counts) >= maxCounted && r.Counts[content] == 0:
		in.row.Recorded = in.newSeed(r.Seed)
	}
	r := in.row.Recorded
	if r.Counts == nil {
		r.Counts = make(map[string]int)
	}
	r.Counts[content]++
	id := sha256.Sum256(fmt.Appendf(nil, "%s %x %d", r.Seed, digest, r.Counts[content]))
	id[6] = id[6]&0x0f | 0x80
	id[8] = id[8]&0x3f | 0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:16])
}

// cause identifies the event or the deadline of the running step.
func (in *Instance[S]) cause() string {
	if in.step.env == nil {
		return in.step.token
	}
	return causeOf(in.step.topic, in.step.env)
}
