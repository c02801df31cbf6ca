package verify

import (
	"cmp"
	"context"
	"hash/maphash"
	"slices"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/internal/store/scan"
	"github.com/seambus/seambus/internal/swap"
	"github.com/seambus/seambus/transport"
)

const (
	// countDelay is how long a broker may take to include a message in its count. SQS needs a minute.
	countDelay = time.Minute
	countPoll  = time.Second
)

// answer is what the broker says about the suspects.
type answer struct {
	exact bool   // the broker has none of them
	doubt string // why the answer is not exact

	// These fields are for a broker that only counts its messages.
	counter transport.Lagger
	counted time.Time // the count includes the events that were published until then
	empty   bool
}

func (a *answer) young(row *outboxstore.Entry) bool {
	return !a.counted.IsZero() && row.Published.After(a.counted)
}

func noAnswer(err error) answer { return answer{doubt: "the broker cannot be asked: " + err.Error()} }

// askBroker removes the suspects that the broker still has for the group.
func (c *comparison) askBroker(ctx context.Context) answer {
	t := swap.TransportFor(c.service.Transport, c.Topic)
	if t == nil {
		return answer{doubt: "the broker cannot be asked: there is no connection"}
	}
	if p, ok := t.(transport.Peeker); ok {
		if err := c.peek(ctx, p, keepsOrder(t)); err != nil {
			return noAnswer(err)
		}
		return answer{exact: true}
	}
	if !t.Capabilities().Durable { // a row is published when all groups have acknowledged it
		return answer{exact: true}
	}
	counter, _ := t.(transport.Lagger)
	return answer{counter: counter, doubt: "the broker does not show which events wait: compare again when the group has caught up, or repair"}
}

// keepsOrder reports whether t delivers the events of a key in the order in which it shows them.
func keepsOrder(t transport.Transport) bool {
	return t != nil && !swap.Changing(t) && !t.Capabilities().Unordered
}

// peek removes the suspects that wait. After a restore, a late copy of a lost event may wait behind a later
// event of its key. For a repair that event stays a suspect, because the copy would be handled out of order.
func (c *comparison) peek(ctx context.Context, p transport.Peeker, ordered bool) error {
	type lane struct {
		from *side
		key  uint64
	}
	ahead := make(map[lane]int64) // the highest number of the suspects that were shown
	const waits = 0               // takes the place of a suspect's number
	for _, s := range c.sides {
		s.waiting = make(numbers)
		slices.SortFunc(s.suspects, func(a, b suspect) int { return cmp.Compare(a.hash, b.hash) })
	}
	err := p.Peek(ctx, c.Topic, c.Group, func(msg *message.Message) {
		hash := maphash.Comparable(c.seed, scan.Identity{Source: msg.Metadata[event.MetaSource], ID: msg.Metadata[event.MetaID]})
		for _, s := range c.sides {
			i, found := slices.BinarySearchFunc(s.suspects, hash, func(a suspect, hash uint64) int { return cmp.Compare(a.hash, hash) })
			if !found || s.suspects[i].seq == waits {
				continue
			}
			if key := transport.Key(msg); c.repairs && ordered && key != "" {
				l := lane{s, maphash.String(c.seed, key)}
				if s.suspects[i].seq < ahead[l] {
					continue
				}
				ahead[l] = s.suspects[i].seq
			}
			s.waiting.add(s.suspects[i].seq)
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

// awaitCount waits until the broker counts enough messages to explain the young suspects. At the latest
// this is so when none of them is young any more.
func (c *comparison) awaitCount(ctx context.Context, a *answer) error {
	for began := time.Now(); ; {
		a.counted = time.Now().Add(-countDelay)
		lag, err := c.lag(ctx, a.counter)
		if err != nil {
			*a = noAnswer(err)
			return nil
		}
		a.empty = lag == 0
		err = c.recheck(ctx, func(s *side, row *outboxstore.Entry, _ inboxstore.KeyVersion) bool {
			if a.young(row) && !c.passed(s, row) {
				lag--
			}
			return true
		})
		if err != nil || lag >= 0 || a.counted.After(began) {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(countPoll):
		}
	}
}

// lag returns the broker's count. The count is approximate, so zero must be read three times.
func (c *comparison) lag(ctx context.Context, counter transport.Lagger) (n int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, countDelay)
	defer cancel()
	for range 3 {
		if n, err = counter.Lag(ctx, c.Topic, c.Group); err != nil || n > 0 {
			break
		}
	}
	return n, err
}

// lags reports whether the broker is known to have messages for the group.
func (c *comparison) lags(ctx context.Context) bool {
	counter, ok := swap.TransportFor(c.service.Transport, c.Topic).(transport.Lagger)
	if !ok {
		return false
	}
	n, err := c.lag(ctx, counter)
	return err == nil && n > 0
}
