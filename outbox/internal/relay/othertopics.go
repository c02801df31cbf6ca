package relay

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	store "github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/transport"
)

// A failed Publish call does not always reveal whether the broker is unavailable or only one topic. For
// example, a Watermill publisher returns an arbitrary error for a missing topic. Such a topic opens the
// circuit breaker, and its rows could keep it open forever. The relay tells the two cases apart:
//
//  1. While the breaker is open, it reads one row of each topic that has none in memory.
//  2. The topics take turns as probes; see [breaker.nextProbe].
//  3. If a topic's probe has failed, the broker then accepts another topic, and the first one fails
//     again, only that topic is unavailable. Its rows are held, and the breaker stays closed.

// otherTopicEvery is the minimum interval between two searches for another topic.
const otherTopicEvery = 2 * time.Second

// topicSearch looks for the first pending row of a topic that has no row in flight. The query may scan
// the whole backlog, so it runs in the background.
type topicSearch struct {
	running bool
	at      time.Time // the next search is not before
	found   int64     // the row's number, or zero
	stale   bool      // the rows in memory were dropped during the search
}

// readOtherTopic adds the row that the last search has found, or starts the next search.
func (r *reader) readOtherTopic(ctx context.Context, now time.Time) error {
	s := &r.otherTopic
	seq := s.found
	s.found = 0
	switch {
	case !r.breaker.isOpen() || !r.breaker.probed || !r.unread || r.hasCapacity():
	case seq != 0 && r.inFlight.rows[seq] == nil:
		return r.readProbe(ctx, now, seq)
	case !s.running && !now.Before(s.at):
		r.searchOtherTopic(ctx)
	}
	return nil
}

func (r *reader) searchOtherTopic(ctx context.Context) {
	known := make(map[string]bool)
	for _, it := range r.inFlight.rows {
		known[it.row.Topic] = true
	}
	others, some := r.cursor.topics.Without(slices.Sorted(maps.Keys(known)))
	s := &r.otherTopic
	s.at = time.Now().Add(otherTopicEvery)
	if !some || len(known) > maxKeysPerQuery {
		return
	}
	s.running, s.stale = true, false
	floor, mask := r.floor.ofReads(), r.leases.mask()
	r.tasks.start(func() func() {
		began := time.Now()
		seqs, _ := r.rows.Of(others).PendingNumbers(ctx, floor, 0, math.MaxInt64, mask, 1) // the loop reports database errors
		took := time.Since(began)
		return func() {
			s.running, s.at = false, time.Now().Add(scanCostFactor*took)
			if len(seqs) > 0 && !s.stale {
				s.found = seqs[0]
			} else {
				s.at = s.at.Add(otherTopicEvery)
			}
		}
	})
}

// readProbe puts one row into its lane, and lets the next probe start at once.
func (r *reader) readProbe(ctx context.Context, now time.Time, seq int64) error {
	var rows []*store.Row
	err := r.rows.Load(ctx, []int64{seq}, func(row *store.Row) bool {
		rows = append(rows, row)
		return true
	})
	if err == nil {
		err = r.adopt(ctx, rows)
	}
	if err != nil || len(rows) == 0 {
		return err
	}
	r.breaker.until = now
	return r.enqueueAll(ctx, rows, now)
}

// blameTopic turns the errors of a call from an unavailable broker into those of an unavailable topic.
func blameTopic(batch []*item) {
	for i, it := range batch {
		switch {
		case !errors.Is(it.err, transport.ErrUnavailable):
		case i > 0 && it.row.Key != "" && it.row.Key == batch[i-1].row.Key && batch[i-1].err != nil:
			it.err = transport.ErrSkipped
		default:
			it.err = fmt.Errorf("%w, although the broker accepts other topics: %s", transport.ErrTopicUnavailable, it.err.Error())
		}
	}
}
