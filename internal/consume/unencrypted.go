package consume

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/transport"
)

// changeoverTime is how long producers may still record plain events after a group has got its first
// encrypted one. The replicas and services that publish a topic do not all change at once.
const changeoverTime = 24 * time.Hour

// Changeover decides which plain events a subscription of an encrypted topic accepts. It judges an
// event by its own time, so an earlier one also passes after a backlog, a redrive or a repair. Its zero
// value is ready, and safe for concurrent use.
type Changeover struct {
	mu     sync.Mutex
	began  int64 // when the group got its first encrypted event, in microseconds since 1970, or zero
	logged bool
}

// RefusesPlain reports whether a topic with these keys needs a Changeover; see [event.AcceptPlain].
func RefusesPlain(keys event.Keys) bool {
	_, accepts := keys.(interface{ AcceptsPlain() })
	return keys != nil && !accepts
}

// Encrypted notes that a producer has encrypted an event. The time of that event does not count,
// because a wrong clock would make earlier plain events dead letters.
func (c *Changeover) Encrypted() { c.Merge(time.Now().UnixMicro()) }

// Merge returns the earlier of the known beginning and another one, and keeps it. Zero means none.
// A nil Changeover returns zero, so a group that accepts plain events forgets the beginning.
func (c *Changeover) Merge(began int64) int64 {
	if c == nil {
		return 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.began == 0 || began != 0 && began < c.began {
		c.began = began
	}
	return c.began
}

// Plain returns a contract break if a plain event was recorded after the changeover. It logs the first
// plain event that it accepts. parked is true if the event comes from the inbox.
func (c *Changeover) Plain(ctx context.Context, log *slog.Logger, env *event.Envelope, parked bool) error {
	recorded := env.Time
	if recorded.IsZero() && !parked { // a parked event without a time may have any age
		recorded = time.Now()
		if d, ok := transport.FromContext(ctx); ok {
			recorded = cmp.Or(d.Published, recorded)
		}
	}
	c.mu.Lock()
	began := time.UnixMicro(c.began).UTC()
	late := c.began != 0 && recorded.After(began.Add(changeoverTime))
	first := !late && !c.logged
	c.logged = c.logged || first
	c.mu.Unlock()
	if late {
		return event.Contract(event.Disclose(fmt.Errorf("the event is plain, but the topic's producers encrypt since %s: let its producer encrypt too, unless it was scheduled before; "+
			"to handle it, set accept_plain under encryption (event.AcceptPlain), and redrive it", began.Format(time.DateOnly))))
	}
	if first {
		log.WarnContext(ctx, "plain event on an encrypted topic", "source", env.Source, "event_id", env.ID, "recorded", env.Time,
			"remedy", "let all producers encrypt within 24 hours of the first one; later plain events are refused")
	}
	return nil
}
