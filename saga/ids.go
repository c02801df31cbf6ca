package saga

import (
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/eventid"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/store/sagastore"
)

// The id of a recorded event is derived from three things, which a second run after a restore finds
// again. It does not depend on the step, because answers may then come in another order.
//
//   - The instance's seed. It comes from the start event, so a later instance with the same id has
//     another one.
//   - The event's topic, type and key.
//   - How often the instance has recorded an event with these three before.
//
// Old rows also have counts of payloads. They stay beside the new counts, and their digests differ, so
// no id is used again.

// maxCounted limits the digests that an instance counts. After that it continues with a new seed.
const maxCounted = 100

// newSeed returns a seed for the ids from the step with this cause on. An old row has no seed.
// A cause comes only once, so no id is used again.
//
// A start event with the same cause counts as the same start, also after the Retention.
func (in *Instance[S]) newSeed(cause string) *sagastore.Recorded {
	return &sagastore.Recorded{Seed: eventid.Seed(in.row.Saga, in.row.ID, cause)}
}

// causeOf leaves out the generation of a replay, which is the same event.
func causeOf(topic string, env *event.Envelope) string {
	cause := eventid.Cause(topic, env.Source, env.ID, env.Type, env.PartitionKey, env.Data)
	if generation := env.Metadata[header.Generation]; eventid.IsReuse(generation) {
		cause += " " + generation
	}
	return cause
}

// nextID returns the id for an event with this digest.
func (in *Instance[S]) nextID(digest []byte) string {
	switch s := (*eventid.Series)(in.row.Recorded); {
	case s == nil:
		in.row.Recorded = in.newSeed(in.cause())
	case len(s.Counts) >= maxCounted && !s.Has(digest):
		in.row.Recorded = in.newSeed(s.Seed)
	}
	return (*eventid.Series)(in.row.Recorded).Next(digest).String()
}

// cause identifies the event or the deadline of the running step.
func (in *Instance[S]) cause() string {
	if in.step.env == nil {
		return in.step.token
	}
	return causeOf(in.step.topic, in.step.env)
}
