package verify

import (
	"context"
	"fmt"
	"time"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/store/outboxstore"
)

// restartTime is how long after its repair a stopped group may start. More events expire meanwhile, and
// the comparison after the start finds them.
const restartTime = 24 * time.Hour

// doubtExpired notes if the group may have missed events that an outbox has deleted. With [Options] Since,
// [comparison.doubtProducers] has already noted any deleted event.
func (c *comparison) doubtExpired(ctx context.Context) error {
	r := c.inbox.Reading
	if !c.options.Since.IsZero() || !r.Expires && r.GapFrom.IsZero() {
		return nil
	}
	for _, s := range c.sides {
		switch {
		case !r.GapFrom.IsZero() && r.GapFrom.Before(s.KeptFrom):
			repaired, err := c.inbox.RepairedBefore(ctx, r.GapFrom.Add(s.Retention))
			if err != nil {
				return err
			}
			if repaired.Before(r.GapSeen.Add(-restartTime)) {
				c.doubtDeleted(s, r.GapFrom, "its lag exceeded the broker's retention", "compare with your data")
			}
		case r.Reached.Before(s.DeletedBefore) && c.stopped(ctx):
			c.doubtDeleted(s, r.Reached, "it has not run since then", "start it and compare again")
		}
	}
	return nil
}

func (c *comparison) doubtDeleted(s *side, from time.Time, why, remedy string) {
	c.doubt(fmt.Sprintf("the group may have missed events from %s on, which %s has deleted: %s; %s, or compare a shorter time range",
		from.UTC().Format(time.RFC3339), s.name, why, remedy))
}

// stopped reports whether the broker knows that the group has no member.
func (c *comparison) stopped(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	state, err := broker.Of(c.service.Transport).Inspect(ctx, c.Topic, c.Group)
	return err == nil && state.Members == 0
}

// readInTime reports whether the group is known to have caught up while the broker had the row's event.
// That its ID has expired is then as ordinary as the expiry of a row.
func (c *comparison) readInTime(row *outboxstore.Entry) bool {
	r := c.inbox.Reading
	inGap := row.Published.After(r.GapFrom) && row.Published.Before(r.GapSeen)
	return c.options.Since.IsZero() && row.Published.Before(r.Confirmed) && !inGap
}
