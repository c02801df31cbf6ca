package verify

import (
	"cmp"
	"context"
	"errors"
	"hash/maphash"
	"slices"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/eventid"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/scan"
	"github.com/seambus/seambus/internal/swap"
	"github.com/seambus/seambus/transport"
)

// The limits of [awaitArrivals]. They only end the wait: what is left then is unknown.
const (
	arrivalPoll     = 250 * time.Millisecond
	arrivalPatience = 10 * time.Second // since the group's last arrival
	arrivalLimit    = time.Minute
)

// notShown is the doubt about an event that a group lacks, if its broker is opaque.
const notShown = "the group has not received some published events, and the broker does not show which events wait: " +
	"compare again when the group has caught up and its handlers have returned; if the events stay unknown, repair"

// answer is what the broker says about the suspects.
type answer struct {
	exact bool   // the broker has none of them
	doubt string // why the answer is not exact
}

func noAnswer(err error) answer { return answer{doubt: "the broker cannot be queried: " + err.Error()} }

// askBroker removes the suspects that the broker still has for the group.
func (c *comparison) askBroker(ctx context.Context) answer {
	t := broker.Of(c.service.Transport).For(c.Topic)
	if !t.Exists() {
		return answer{doubt: "the broker cannot be queried: there is no connection"}
	}
	if err := c.skippedStep(ctx); err != nil {
		return answer{doubt: "another broker may have the events: " + err.Error()}
	}
	if t.Can(broker.Peek) {
		if err := c.peek(ctx, t, keepsOrder(t)); err != nil {
			return noAnswer(err)
		}
		return answer{exact: true}
	}
	if !t.Capabilities().Durable { // a row is published when all groups have acknowledged it
		return answer{exact: true}
	}
	c.opaque = true
	return answer{doubt: notShown}
}

// skippedStep says why events may wait on a broker that the service is not configured to read, or returns
// nil. A repair does not ask: a restored inbox looks the same, and only the operator knows which it is.
func (c *comparison) skippedStep(ctx context.Context) error {
	if c.order != nil {
		return nil
	}
	d, err := dialect.For(c.service.Inbox)
	if err != nil {
		return err
	}
	return swap.NewInbox(inboxstore.NewRoutes(c.service.Inbox, d)).Lacks(ctx, broker.Of(c.service.Transport), c.Subscription)
}

// keepsOrder reports whether t delivers the events of a key in the order in which it shows them.
func keepsOrder(t broker.Transport) bool {
	return t.Exists() && !t.Changing() && !t.Capabilities().Unordered
}

// peek removes the suspects that wait. After a restore, a late copy of a lost event may wait behind a later
// event of its key. For a repair that event stays a suspect, because the copy would be handled out of order.
// It still counts as on its way: the event of a transaction that has committed late looks the same.
func (c *comparison) peek(ctx context.Context, p transport.Peeker, ordered bool) error {
	type lane struct {
		from *side
		key  uint64
	}
	ahead := make(map[lane]int64) // the highest number of the suspects that were shown
	const waits = 0               // takes the place of a suspect's number
	for _, s := range c.sides {
		s.waiting = make(scan.Numbers)
		slices.SortFunc(s.suspects, func(a, b suspect) int { return cmp.Compare(a.hash, b.hash) })
	}
	err := p.Peek(ctx, c.Topic, c.Group, func(msg *message.Message) {
		hash := maphash.Comparable(c.seed, scan.Identity{Source: msg.Metadata[header.Source], ID: msg.Metadata[event.MetaID]})
		for _, s := range c.sides {
			i, found := slices.BinarySearchFunc(s.suspects, hash, func(a suspect, hash uint64) int { return cmp.Compare(a.hash, hash) })
			if !found || s.suspects[i].seq == waits {
				continue
			}
			s.waiting.Add(s.suspects[i].seq)
			if key := transport.Key(msg); c.order != nil && ordered && key != "" {
				l := lane{s, maphash.String(c.seed, key)}
				if s.suspects[i].seq < ahead[l] {
					continue
				}
				ahead[l] = s.suspects[i].seq
			}
			s.suspects[i].seq = waits
			c.result.OnItsWay++
		}
	})
	for _, s := range c.sides {
		s.suspects = slices.DeleteFunc(s.suspects, func(a suspect) bool { return a.seq == waits })
		slices.SortFunc(s.suspects, func(a, b suspect) int { return cmp.Compare(a.seq, b.seq) })
	}
	return err
}

// waits reports whether the group gets time for its suspects. If the broker is opaque, only the group's
// record shows that an event was on its way. A repair does not wait, because new events could overtake the
// lost ones meanwhile.
func (c *comparison) waits() bool {
	return c.opaque && (c.order == nil || c.order.DryRun) && c.sides.suspects() > 0 && time.Since(c.arrived) < arrivalPatience
}

// awaitArrivals calls end for each comparison when its wait is over, unless ctx ends first. The groups share
// the time, so a stopped service with many groups costs one wait. Events that are published meanwhile are not
// suspects, so the wait also ends under traffic.
func awaitArrivals(ctx context.Context, waiting []*comparison, end func(*comparison, error)) {
	for began := time.Now(); len(waiting) > 0; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(arrivalPoll):
		}
		var left []*comparison
		for _, c := range waiting {
			before := c.sides.suspects()
			err := c.recheck(ctx, nil)
			if c.sides.suspects() < before {
				c.arrived = time.Now()
			}
			if err == nil && c.waits() && time.Since(began) < arrivalLimit {
				left = append(left, c)
			} else {
				end(c, err)
			}
		}
		waiting = left
	}
}

// lags reports whether the broker is known to have messages for the group that may come from an outbox.
// Its count may be approximate, so lags reads a zero three times. If the broker fails, lags notes a doubt.
func (c *comparison) lags(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for range 3 {
		n, err := broker.Of(c.service.Transport).Lag(ctx, c.Topic, c.Group)
		if err != nil && !errors.Is(err, errors.ErrUnsupported) {
			c.doubt("no given outbox has events of the topic, and the broker cannot tell whether it has some: " + errtext.Clean(err))
		}
		if err != nil || n > 0 {
			return err == nil && c.waitsFromOutbox(ctx)
		}
	}
	return false
}

// waitsFromOutbox reports whether a waiting message lacks the mark of [eventid.NewDirect]. If the
// broker does not show its messages, it notes a doubt instead.
func (c *comparison) waitsFromOutbox(ctx context.Context) (found bool) {
	t := broker.Of(c.service.Transport).For(c.Topic)
	if !t.Can(broker.Peek) {
		c.doubt("no given outbox has events of the topic, and the broker does not show whether the waiting messages are rpc requests: " +
			"also name the service that publishes it, or compare again when the group has caught up")
		return false
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	err := t.Peek(ctx, c.Topic, c.Group, func(msg *message.Message) {
		if !eventid.IsDirect(msg.Metadata[event.MetaID]) {
			found = true
			stop()
		}
	})
	if err != nil && !found {
		c.doubt("no given outbox has events of the topic, and the waiting messages cannot be read: " + errtext.Clean(err))
	}
	return found
}
