package verify

import (
	"cmp"
	"fmt"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/outboxstore"
)

// A group may lack the record of an event that was not lost. This file lists the reasons. A repair leaves
// such events alone, because it could apply them a second time.

// knowledge is what a comparison has learned about the group.
type knowledge struct {
	began     time.Time            // the group should have all events that were published since then
	types     map[string]bool      // of which the group has a record
	forgotten map[string]time.Time // see [inboxstore.GroupReader.Forgotten]

	// backfilled is true if an operator has chosen the group's past events. An older event from the broker
	// may then be a single late copy, so it does not show that the group should have those after it.
	backfilled bool
}

func (k *knowledge) learn(row *outboxstore.Entry, record inboxstore.Receipt) {
	if record.State == "" {
		return
	}
	k.types[row.Type] = true
	// Only an event that came straight from the broker shows since when the broker serves the group.
	if !k.backfilled && record.Place == 0 && row.State == outboxstore.Published && (k.began.IsZero() || row.Published.Before(k.began)) {
		k.began = row.Published
	}
}

// unexplained returns true if the group should have a record of the event. Otherwise it counts the event.
func (c *comparison) unexplained(s *side, row *outboxstore.Entry, version inboxstore.KeyVersion) bool {
	if inSnapshot(row, version) { // the inbox would drop it, and a repair would apply its change twice
		c.result.Stale++
		return false
	}
	if c.ignored(row) {
		c.result.Ignored++
		return false
	}
	why := c.explain(s, row)
	if why != "" {
		c.unknown(row, why)
	}
	return why == ""
}

// ignored reports whether the group ignores the event's type, or did when the event was recorded.
func (c *comparison) ignored(row *outboxstore.Entry) bool {
	now, until := c.inbox.Ignores(row.Type)
	return now || row.Recorded.Before(until)
}

// explain returns why the group may have no record of an event, or nothing.
func (c *comparison) explain(s *side, row *outboxstore.Entry) string {
	k, types := &c.known, &c.inbox.Types
	from, to := s.service.Broker, c.service.Broker
	switch {
	case from != to && from != "" && to != "":
		return fmt.Sprintf("%s publishes to %s, but the group reads from %s", s.service.Name, from, to)
	case row.Recorded.Before(c.inbox.KeptFrom) || time.Since(row.Recorded) > cmp.Or(c.inbox.Retention, inbox.DefaultRetention):
		return "events are older than the inbox's retention, so their ids may be deleted: compare a shorter time"
	case c.mayPrecedeGroup(row):
		return "events were recorded before the group began: compare a shorter time, or give them to the group with `seambus backfill`"
	case !row.Recorded.After(k.forgotten[""]) || !row.Recorded.After(k.forgotten[row.Key]):
		return "an operator has made the group forget ids, so events may have been applied"
	case types.OwnLetters:
		return "the group keeps its dead letters outside the inbox: look for the events there"
	case !k.types[row.Type] && (types.Ignored == nil || types.Decoder || row.Published.Before(c.inbox.Began)):
		return fmt.Sprintf("the group has no record of any event of type %q: it may ignore the type, or decode it with other ids", row.Type)
	}
	return ""
}

// mayPrecedeGroup reports whether the broker may have had the event before it served the group. A row has
// the time at which a relay marked it. That may be long after the broker accepted it, so it does not show
// that the event followed the group's first start.
func (c *comparison) mayPrecedeGroup(row *outboxstore.Entry) bool {
	began := c.known.began
	if began.Equal(c.inbox.Began) {
		return began.IsZero() || row.Recorded.Before(began)
	}
	return row.Published.Before(began)
}

// doubtProducers notes if the group may lack events that the comparison does not see.
func (c *comparison) doubtProducers() {
	switch {
	case c.partial:
		c.doubt("an outbox that may have events of the topic was not compared")
	case len(c.sides) == 0:
		c.doubt("no given outbox has events of the topic: also name the service that publishes it")
	}
	for _, s := range c.sides {
		if s.KeptFrom.After(c.options.Since) && s.KeptFrom.After(c.result.KeptFrom) {
			c.result.KeptFrom = s.KeptFrom.UTC()
		}
		if since := c.options.Since; !since.IsZero() && since.Before(s.DeletedBefore) {
			c.doubt(fmt.Sprintf("the outbox of %s keeps no events from before %s: compare a shorter time",
				s.service.Name, s.DeletedBefore.UTC().Format(time.RFC3339)))
		}
	}
}
